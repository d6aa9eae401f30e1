//! The exchange rates that the operator loads for all sites.

mod file;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use bytes::Bytes;
use jiff::{Timestamp, civil::Date, tz::Offset};
use ringtail_api_model::{CurrencyRatesDocument, RatesDocument, RatesParameters, RatesReceipt};
use ringtail_metadata::{ExchangeRates, Metadata, RateMonth, Scope};
use ringtail_runtime::{Clock, spawn_background};
use ringtail_table::Notation;

use crate::{access::ApiCaller, admin::AUDIT_REASON, decimal::format_decimal, error::ApiError};

/// The offset of the time zone in which each day begins first.
const EARLIEST_ZONE: Offset = Offset::constant(14);

/// Loads and summarizes exchange rates. Only the operator may do either.
#[derive(Clone)]
pub struct RateService {
    pub(crate) metadata: Metadata,
    pub(crate) clock: Arc<dyn Clock>,
}

impl RateService {
    /// Summarizes the stored rates.
    pub async fn status(&self, caller: &ApiCaller) -> Result<RatesDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let rates = self.metadata.view().exchange_rates();
        spawn_background(move || summarize(&rates))
            .await
            .map_err(ApiError::internal)
    }

    /// Merges the rates of a CSV file into the stored ones. An invalid file changes nothing.
    pub async fn load(
        &self,
        caller: &ApiCaller,
        parameters: &RatesParameters,
        bytes: Bytes,
    ) -> Result<RatesReceipt, ApiError> {
        caller.require(Scope::Admin, None)?;
        let notation = notation(parameters).map_err(ApiError::invalid)?;
        let now = Timestamp::from_millisecond(self.clock.now().0).map_err(ApiError::internal)?;
        let today = EARLIEST_ZONE.to_datetime(now).date();
        let months = spawn_background(move || file::parse(&bytes, notation, today)).await;
        let months = months
            .map_err(ApiError::internal)?
            .map_err(ApiError::invalid)?;
        let changes = self
            .metadata
            .load_rates(&months, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(RatesReceipt {
            added: changes.added,
            changed: changes.changed,
            unchanged: changes.unchanged,
            table: self.status(caller).await?,
        })
    }
}

fn notation(parameters: &RatesParameters) -> Result<Notation, String> {
    let RatesParameters {
        date_order,
        decimal_mark,
    } = parameters;
    Ok(Notation {
        date_order: date_order.as_deref().map(str::parse).transpose()?,
        decimal_mark: decimal_mark.as_deref().map(str::parse).transpose()?,
    })
}

fn summarize(rates: &ExchangeRates) -> RatesDocument {
    let (mut days, mut currencies) = (BTreeSet::new(), BTreeMap::new());
    for (currency, day, rate) in rates.iter() {
        days.insert(day);
        let (count, _, latest) = currencies.entry(currency).or_insert((0, day, (day, rate)));
        *count += 1;
        *latest = (day, rate);
    }
    let currencies = currencies
        .into_iter()
        .map(
            |(currency, (days, first, (last, rate)))| CurrencyRatesDocument {
                currency: currency.to_string(),
                days,
                first_day: first.to_string(),
                last_day: last.to_string(),
                rate: format_decimal(rate, RateMonth::DECIMALS),
            },
        );
    RatesDocument {
        days: days.len() as u64,
        first_day: days.first().map(Date::to_string),
        last_day: days.last().map(Date::to_string),
        currencies: currencies.collect(),
    }
}
