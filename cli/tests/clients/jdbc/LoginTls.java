import java.sql.*;
import java.util.*;

/** JDBC over TLS: it checks the server's certificate and logs in by SCRAM. */
public class LoginTls {
    static Connection connect(String password) throws SQLException {
        var wishes = new Properties();
        wishes.setProperty("user", System.getenv("PGUSER"));
        wishes.setProperty("password", password);
        wishes.setProperty("sslmode", "verify-full");
        wishes.setProperty("sslrootcert", System.getenv("PGSSLROOTCERT"));
        return DriverManager.getConnection("jdbc:postgresql://localhost:" + System.getenv("PGPORT") + "/postgres", wishes);
    }

    public static void main(String[] arguments) throws SQLException {
        try (var db = connect(System.getenv("PGPASSWORD")); var rows = db.createStatement().executeQuery("SELECT current_user")) {
            rows.next();
            if (!rows.getString(1).equals("guest")) throw new AssertionError(rows.getString(1));
        }
        try (var db = connect("wrong")) {
            throw new AssertionError("a wrong password was let in");
        } catch (SQLException error) {
            if (!"28P01".equals(error.getSQLState())) throw error;
        }
    }
}
