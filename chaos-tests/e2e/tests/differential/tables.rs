//! Copies the tables of a node to PostgreSQL.

use tokio_postgres::{Client, types::Type};

use crate::comparison::rows;

/// The name of a table, and the name and type of each column.
pub(crate) struct Table {
    pub(crate) name: &'static str,
    pub(crate) columns: Vec<(String, Type)>,
}

pub(crate) async fn copy(ringtail: &Client, postgres: &Client) -> Vec<Table> {
    let mut tables = Vec::new();
    for name in ["events", "visits", "metrics", "sites"] {
        let select = format!("SELECT * FROM {name}");
        let described = ringtail.prepare(&select).await.unwrap();
        let columns = described.columns().iter();
        let columns = columns.map(|column| (column.name().to_owned(), column.type_().clone()));
        let columns: Vec<_> = columns.collect();
        let definitions = columns.iter().map(|(name, it)| format!(r#""{name}" {it}"#));
        let definitions = definitions.collect::<Vec<_>>().join(", ");
        let rows = rows(ringtail, &select).await.unwrap();
        assert!(!rows.is_empty(), "{name} is empty");
        let values: Vec<_> = rows.iter().map(|row| tuple(row)).collect();
        let values = values.join(", ");
        let script = format!(
            "CREATE TABLE {name} ({definitions}); INSERT INTO {name} VALUES {values}; ANALYZE {name}"
        );
        postgres.batch_execute(&script).await.unwrap();
        tables.push(Table { name, columns });
    }
    tables
}

fn tuple(row: &[Option<String>]) -> String {
    let literals = row.iter().map(|value| match value {
        Some(text) => format!("'{}'", text.replace('\'', "''")),
        None => "NULL".to_owned(),
    });
    format!("({})", literals.collect::<Vec<_>>().join(", "))
}
