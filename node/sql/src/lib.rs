//! SQL over events, visits and metrics, by the Postgres protocol and Arrow Flight SQL.
