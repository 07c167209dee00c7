//! Networks of containers, compared with a recorded Docker engine.
