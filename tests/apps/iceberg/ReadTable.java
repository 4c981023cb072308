import org.apache.iceberg.data.IcebergGenerics;
import org.apache.iceberg.hadoop.HadoopTables;

/**
 * Prints the columns "id" and "item" of each row in an Iceberg table's current snapshot.
 *
 * <p>usage: ReadTable FOLDER
 */
public final class ReadTable {
    public static void main(String[] args) throws Exception {
        try (var rows = IcebergGenerics.read(new HadoopTables().load(args[0])).build()) {
            for (var row : rows) {
                System.out.println("row " + row.getField("id") + " " + row.getField("item"));
            }
        }
    }
}
