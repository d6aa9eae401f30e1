import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.Statement;
import java.sql.Types;

/** Reads a node's metadata through Arrow's JDBC driver for Flight SQL, and prints the comment of one column. */
public class FlightJdbc {
    public static void main(String[] arguments) throws Exception {
        String url = System.getenv("RINGTAIL_GRPC").replace("http:", "jdbc:arrow-flight-sql:") + "?useEncryption=false";
        try (Connection connection = DriverManager.getConnection(url, "anyone", System.getenv("PGPASSWORD"))) {
            DatabaseMetaData catalog = connection.getMetaData();
            // The driver throws an exception if the server omits a property or sends it with another type.
            for (Method method : DatabaseMetaData.class.getMethods()) {
                if (method.getParameterCount() == 0 && method.invoke(catalog) instanceof ResultSet rows) {
                    count(rows);
                }
            }
            check(catalog.supportsGroupBy() && !catalog.supportsTransactions(), "features");
            check(count(catalog.getTables(null, null, "%", null)) == 6, "tables");
            check(count(catalog.getPrimaryKeys(null, null, "visits")) == 0, "primary keys");
            check(count(catalog.getImportedKeys(null, null, "visits")) == 0, "imported keys");
            check(count(catalog.getExportedKeys(null, null, "visits")) == 0, "exported keys");
            check(count(catalog.getCrossReference(null, null, "sites", null, null, "visits")) == 0, "references");
            check(catalog.supportsConvert(Types.BIGINT, Types.VARCHAR), "a possible conversion");
            check(!catalog.supportsConvert(Types.DATE, Types.DECIMAL), "an impossible conversion");
            try (Statement statement = connection.createStatement();
                ResultSet rows = statement.executeQuery("SELECT to_timestamp(86400)")) {
                check(rows.next() && rows.getTimestamp(1) != null, "a timestamp");
            }
            try (ResultSet column = catalog.getColumns(null, null, "sites", "timezone")) {
                check(column.next(), "a column");
                System.out.println(column.getString("REMARKS"));
            }
        }
    }

    static int count(ResultSet rows) throws Exception {
        try (rows) {
            int count = 0;
            while (rows.next()) {
                count++;
            }
            return count;
        }
    }

    static void check(boolean condition, String description) {
        if (!condition) {
            throw new AssertionError(description);
        }
    }
}
