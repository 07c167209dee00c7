//! Builds and image lookups, compared with a recorded Docker engine.
