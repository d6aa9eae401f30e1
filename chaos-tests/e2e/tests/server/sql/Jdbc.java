import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.Date;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.util.ArrayList;
import java.util.List;

/** Queries a node through pgJDBC as Tableau, Metabase and DBeaver do, and prints the results as JSON. */
public class Jdbc {
    static final String SITE = "semicomplete.com";

    public static void main(String[] arguments) throws SQLException {
        String url = "jdbc:postgresql://" + System.getenv("PGHOST") + ":" + System.getenv("PGPORT") + "/ringtail";
        try (Connection connection = DriverManager.getConnection(url, "anyone", System.getenv("PGPASSWORD"))) {
            connection.setReadOnly(true);
            connection.setTransactionIsolation(Connection.TRANSACTION_READ_UNCOMMITTED);
            check(connection.isValid(0) && connection.getSchema().equals("public"), "the connection");
            DatabaseMetaData catalog = connection.getMetaData();
            check(rows(catalog.getSchemas(), "TABLE_SCHEM").contains(List.of("\"public\"")), "schemas");
            check(rows(catalog.getCatalogs(), "TABLE_CAT").contains(List.of("\"ringtail\"")), "catalogs");
            check(rows(catalog.getPrimaryKeys(null, "public", "events"), "COLUMN_NAME").isEmpty(), "keys");
            check(rows(catalog.getImportedKeys(null, "public", "events"), "FK_NAME").isEmpty(), "foreign keys");
            check(rows(catalog.getIndexInfo(null, "public", "events", false, true), "INDEX_NAME").isEmpty(), "indexes");
            check(rows(catalog.getTypeInfo(), "TYPE_NAME", "DATA_TYPE").contains(List.of("\"int8\"", "-5")), "types");
            ResultSet revenue = catalog.getColumns(null, "public", "events", "revenue");
            check(rows(revenue, "COLUMN_SIZE", "DECIMAL_DIGITS").equals(List.of(List.of("19", "6"))), "precision");
            System.out.printf(
                "{\"tables\": %s, \"sites\": %s, \"series\": %s, \"events\": %d, \"sale\": %s, \"comment\": %s}%n",
                rows(catalog.getTables(null, "public", "%", new String[] {"TABLE", "VIEW"}), "TABLE_NAME"),
                rows(catalog.getColumns(null, "public", "sites", "%"), "COLUMN_NAME", "TYPE_NAME"),
                series(connection),
                events(connection),
                sale(connection),
                rows(catalog.getColumns(null, "public", "sites", "timezone"), "REMARKS"));
        }
    }

    /** From the fifth execution on, the driver prepares the statement and requests binary results. */
    static List<List<String>> series(Connection connection) throws SQLException {
        String sql = "SELECT \"metrics\".\"day\" AS \"day\", SUM(\"metrics\".\"visitors\") AS \"sum\" "
            + "FROM \"public\".\"metrics\" \"metrics\" WHERE site = ? AND day >= ? GROUP BY 1 ORDER BY 1";
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            statement.setString(1, SITE);
            statement.setDate(2, Date.valueOf("2015-05-18"));
            List<List<String>> first = rows(statement.executeQuery(), "day", "sum");
            for (int run = 0; run < 7; run++) {
                check(rows(statement.executeQuery(), "day", "sum").equals(first), "execution " + run);
            }
            return first;
        }
    }

    /** Fetches rows in batches, which the driver does only inside a transaction. */
    static int events(Connection connection) throws SQLException {
        connection.setAutoCommit(false);
        try (PreparedStatement statement = connection.prepareStatement("SELECT * FROM events WHERE site = ? AND time < ?")) {
            statement.setString(1, SITE);
            statement.setTimestamp(2, Timestamp.valueOf("2016-01-01 00:00:00"));
            statement.setFetchSize(500);
            check(statement.getMetaData().getColumnTypeName(2).equals("timestamptz"), "columns before rows");
            int events = rows(statement.executeQuery(), "page").size();
            connection.commit();
            return events;
        }
    }

    static String sale(Connection connection) throws SQLException {
        String sql = "SELECT time, revenue, props ->> 'plan', page FROM events WHERE site = ? AND revenue > ? ORDER BY time LIMIT ?";
        try (PreparedStatement statement = connection.prepareStatement(sql)) {
            statement.setString(1, "shop.test");
            statement.setBigDecimal(2, new BigDecimal("0.5"));
            statement.setInt(3, 1);
            ResultSet sale = statement.executeQuery();
            check(sale.next(), "a sale");
            check(sale.getMetaData().getPrecision(2) == 19 && sale.getMetaData().getScale(2) == 6, "precision of a result");
            return "[%d.0, %s, \"%s\", \"%s\"]".formatted(
                sale.getTimestamp(1).getTime() / 1000, sale.getBigDecimal(2), sale.getString(3), sale.getString(4));
        }
    }

    /** Returns the given columns of all rows, with each value as JSON. */
    static List<List<String>> rows(ResultSet results, String... columns) throws SQLException {
        List<List<String>> rows = new ArrayList<>();
        while (results.next()) {
            List<String> row = new ArrayList<>();
            for (String column : columns) {
                Object value = results.getObject(column);
                row.add(value instanceof Number ? value.toString() : "\"" + value + "\"");
            }
            rows.add(row);
        }
        return rows;
    }

    static void check(boolean condition, String description) {
        if (!condition) {
            throw new AssertionError(description);
        }
    }
}
