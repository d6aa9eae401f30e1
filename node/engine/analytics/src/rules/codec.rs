//! The binary encoding of a rule set: a version byte followed by postcard.

use super::{RuleSet, RuleSetError};

const VERSION: u8 = 1;
/// The version of a rule set with a trailer that only rings of level 5 support.
const EVENT_LISTS_VERSION: u8 = 2;
/// The version of a rule set with a trailer and a fixed zone, which only rings of level 7 support.
const FIXED_ZONE_VERSION: u8 = 3;
/// The version of a rule set of level 9. Its trailer is followed by whether the zone is fixed.
const ORDER_RECORDS_VERSION: u8 = 4;
/// The version of a rule set of level 10, which has the layout of the previous one.
const KEYED_ORDERS_VERSION: u8 = 5;
/// The version of a rule set of level 11. It ends with whether the rules of levels 9 and 10 apply, because a backfill
/// must not change a site's definitions.
const MANY_VALUES_VERSION: u8 = 6;

/// The trailer: whether sales keep the source of the previous visit, and [`RuleSet::uses_event_lists`].
type Trailer = (Option<bool>, bool);

impl RuleSet {
    /// Validates and encodes the rule set.
    ///
    /// # Errors
    ///
    /// Fails if a rule exceeds a limit or does not compile, or if the result is larger than
    /// [`Self::ENCODED_BYTES_MAX`].
    pub fn encode(&self) -> Result<Vec<u8>, RuleSetError> {
        self.check()?;
        let trailer: Trailer = (self.settings.keeps_source, self.uses_event_lists);
        let bytes = match trailer {
            trailer if self.keeps_many_values => postcard::to_extend(
                &(
                    self,
                    trailer,
                    self.settings.is_zone_fixed,
                    self.uses_order_records,
                    self.uses_keyed_orders,
                ),
                vec![MANY_VALUES_VERSION],
            ),
            trailer if self.uses_order_records => postcard::to_extend(
                &(self, trailer, self.settings.is_zone_fixed),
                vec![if self.uses_keyed_orders {
                    KEYED_ORDERS_VERSION
                } else {
                    ORDER_RECORDS_VERSION
                }],
            ),
            trailer if self.settings.is_zone_fixed => {
                postcard::to_extend(&(self, trailer), vec![FIXED_ZONE_VERSION])
            }
            (None, false) => postcard::to_extend(self, vec![VERSION]),
            trailer => postcard::to_extend(&(self, trailer), vec![EVENT_LISTS_VERSION]),
        };
        let bytes = bytes.map_err(malformed)?;
        check_size(bytes.len())?;
        Ok(bytes)
    }

    /// Decodes the rules of a generation. Empty input gives the empty rule set.
    ///
    /// # Errors
    ///
    /// See [`Self::decode`].
    pub fn decode_or_default(bytes: &[u8]) -> Result<Self, RuleSetError> {
        if bytes.is_empty() {
            Ok(Self::default())
        } else {
            Self::decode(bytes)
        }
    }

    /// Decodes the output of [`Self::encode`]. The rules themselves are validated by [`super::CompiledRules::new`].
    ///
    /// # Errors
    ///
    /// Fails if the input is too large, has a newer version or is not a rule set.
    pub fn decode(bytes: &[u8]) -> Result<Self, RuleSetError> {
        check_size(bytes.len())?;
        match bytes.split_first() {
            None => Err(RuleSetError::Malformed {
                message: "it is empty".to_owned(),
            }),
            Some((version @ &(VERSION..=MANY_VALUES_VERSION), body)) => {
                let (mut rules, mut rest): (Self, _) =
                    postcard::take_from_bytes(body).map_err(malformed)?;
                rules.settings.is_zone_fixed = *version == FIXED_ZONE_VERSION;
                if *version != VERSION {
                    let (trailer, end): (Trailer, _) =
                        postcard::take_from_bytes(rest).map_err(malformed)?;
                    (rules.settings.keeps_source, rules.uses_event_lists) = trailer;
                    rest = end;
                }
                rules.uses_keyed_orders = *version == KEYED_ORDERS_VERSION;
                if *version >= ORDER_RECORDS_VERSION {
                    rules.uses_order_records = true;
                    (rules.settings.is_zone_fixed, rest) =
                        postcard::take_from_bytes(rest).map_err(malformed)?;
                }
                if *version == MANY_VALUES_VERSION {
                    rules.keeps_many_values = true;
                    ((rules.uses_order_records, rules.uses_keyed_orders), rest) =
                        postcard::take_from_bytes(rest).map_err(malformed)?;
                }
                if rest.is_empty() {
                    Ok(rules)
                } else {
                    Err(RuleSetError::Malformed {
                        message: format!("it has {} trailing bytes", rest.len()),
                    })
                }
            }
            Some((0, _)) => Err(RuleSetError::Malformed {
                message: "its version is 0".to_owned(),
            }),
            Some((found, _)) => Err(RuleSetError::Newer {
                found: *found,
                known: MANY_VALUES_VERSION,
            }),
        }
    }
}

fn check_size(found: usize) -> Result<(), RuleSetError> {
    if found > RuleSet::ENCODED_BYTES_MAX {
        Err(RuleSetError::TooLarge {
            found,
            max: RuleSet::ENCODED_BYTES_MAX,
        })
    } else {
        Ok(())
    }
}

fn malformed(error: postcard::Error) -> RuleSetError {
    RuleSetError::Malformed {
        message: error.to_string(),
    }
}
