//! Starts and restarts of containers, compared with a recorded Docker engine.
