//! Metrics, traces and the audit record.

mod audit_record;
mod prometheus;
mod syslog;
mod trace;
