import java.sql.DriverManager;

/** Prints SYSTEM_USER. The connection's parameters are in the environment. */
public class Login {
    public static void main(String[] arguments) throws Exception {
        var env = System.getenv();
        var url = "jdbc:postgresql://%s:%s/postgres?sslmode=verify-full&sslrootcert=%s"
            .formatted(env.get("PGHOST"), env.get("PGPORT"), env.get("PGSSLROOTCERT"));
        try (var connection = DriverManager.getConnection(url, env.get("PGUSER"), env.get("PGPASSWORD"))) {
            var rows = connection.createStatement().executeQuery("select system_user");
            rows.next();
            System.out.println(rows.getString(1));
        }
    }
}
