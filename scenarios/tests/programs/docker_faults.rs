//! Clocks, recovery and generated faults of containers, compared with a recorded Docker engine.
