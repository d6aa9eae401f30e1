//! Forecasts, expected bands and alerts.
