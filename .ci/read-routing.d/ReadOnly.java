import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;

/** Alternates writes with read-only transactions that must see them, and prints how many of those ran on a replica. */
public class ReadOnly {
    public static void main(String[] arguments) throws SQLException {
        int rounds = Integer.parseInt(arguments[1]);
        int onReplica = 0;
        // The driver names a statement from its fifth use on, and a fetch size makes it read a portal in parts.
        try (Connection connection = DriverManager.getConnection(arguments[0]);
                PreparedStatement write = connection.prepareStatement("UPDATE counter SET n = ?");
                PreparedStatement read = connection.prepareStatement("SELECT n, pg_is_in_recovery() FROM counter, generate_series(1, 5)")) {
            connection.setAutoCommit(false);
            read.setFetchSize(2);
            for (int round = 0; round < rounds; round++) {
                connection.setReadOnly(false);
                write.setInt(1, round);
                write.executeUpdate();
                connection.commit();

                connection.setReadOnly(true);
                int count = 0;
                try (ResultSet rows = read.executeQuery()) {
                    while (rows.next()) {
                        if (rows.getInt(1) != round) {
                            throw new AssertionError("wrote " + round + ", and read " + rows.getInt(1));
                        }
                        if (++count == 1 && rows.getBoolean(2)) {
                            onReplica++;
                        }
                    }
                }
                if (count != 5) {
                    throw new AssertionError("read " + count + " of 5 rows");
                }
                connection.commit();
            }
        }
        System.out.println(onReplica);
    }
}
