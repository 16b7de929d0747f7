import java.sql.*;

/** Lists and reads tables with the JDBC driver. The argument is the address of the server. */
public class Postgres {
    static void check(ResultSet rows, String want, String... columns) throws SQLException {
        StringBuilder got = new StringBuilder();
        while (rows.next()) {
            for (String column : columns) got.append(rows.getObject(column)).append(' ');
        }
        if (!got.toString().trim().equals(want)) throw new AssertionError("got " + got + ", want " + want);
    }

    public static void main(String[] args) throws SQLException {
        try (Connection c = DriverManager.getConnection("jdbc:postgresql://" + args[0] + "/moldau", "ann", "")) {
            DatabaseMetaData meta = c.getMetaData();
            check(meta.getCatalogs(), "moldau", "TABLE_CAT");
            check(meta.getSchemas(), "information_schema pg_catalog public", "TABLE_SCHEM");
            check(meta.getTables(null, "public", "%", new String[] {"TABLE"}), "clicks kinds totals", "TABLE_NAME");
            check(meta.getColumns(null, null, "totals", "%"), "page text total int8", "COLUMN_NAME", "TYPE_NAME");
            check(meta.getPrimaryKeys(null, null, "totals"), "page 1", "COLUMN_NAME", "KEY_SEQ");
            check(meta.getIndexInfo(null, "public", "totals", false, true), "totals_pkey page", "INDEX_NAME", "COLUMN_NAME");
            check(meta.getImportedKeys(null, "public", "totals"), "", "FK_NAME");
            check(meta.getFunctions(null, "public", "%"), "", "FUNCTION_NAME");
            if (!meta.getTypeInfo().next() || meta.getSQLKeywords().isEmpty()) throw new AssertionError("no types or keywords");
            c.setAutoCommit(false);
            PreparedStatement s = c.prepareStatement("SELECT n FROM clicks WHERE n >= ? AND page <> ? ORDER BY n");
            s.setFetchSize(1);
            for (int i = 0; i < 7; i++) { // the driver prepares a statement that is repeated
                s.setInt(1, 2);
                s.setString(2, "z");
                check(s.executeQuery(), "2 5", "n");
            }
            check(c.createStatement().executeQuery("SELECT * FROM kinds"), "7 12.30 2024-02-29 10:30:05.25 {\"x\":1}", "id", "d", "seen", "place");
            c.commit();
        }
    }
}
