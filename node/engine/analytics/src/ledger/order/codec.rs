//! The stored form of an order. An order without a record keeps the format of level 7.

use ringtail_proto::OrderDetails;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::Order;

/// This bit of the number of received events means that a record follows.
const HAS_RECORD: u64 = 1 << 62;

impl Serialize for Order {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let fields = |flags| (&self.id, &self.copies, self.received | flags, &self.refunds);
        match &self.record {
            None => fields(0).serialize(serializer),
            Some(record) => (fields(HAS_RECORD), record).serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for Order {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_tuple(2, OrderVisitor)
    }
}

struct OrderVisitor;

impl<'de> de::Visitor<'de> for OrderVisitor {
    type Value = Order;

    fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("an order")
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut elements: A) -> Result<Order, A::Error> {
        let missing = || de::Error::custom("the order is truncated");
        let (id, copies, received, refunds): (_, _, u64, _) =
            elements.next_element()?.ok_or_else(missing)?;
        let record = match received & HAS_RECORD {
            0 => None,
            _ => Some(elements.next_element()?.ok_or_else(missing)?),
        };
        Ok(Order {
            id,
            copies,
            received: received & !HAS_RECORD,
            refunds,
            record,
        })
    }
}

/// Stores details as JSON, so that they can gain fields.
pub(super) fn serialize<S: Serializer>(
    details: &OrderDetails,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&details.encode())
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<OrderDetails, D::Error> {
    OrderDetails::decode(&String::deserialize(deserializer)?)
        .ok_or_else(|| de::Error::custom("the details of an order are invalid"))
}
