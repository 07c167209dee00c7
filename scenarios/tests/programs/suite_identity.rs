//! `shaketable test` keeps different defects apart, and reports each one once.
