import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** For each line "READER tab WRITER": the reader's text and the verdict, or "invalid". */
public class AvroOracle {
    static boolean reads(Schema reader, Schema writer) {
        return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
            == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
    }

    public static void main(String[] arguments) throws Exception {
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; ) {
            String[] texts = line.split("\t");
            Schema writer = new Schema.Parser().parse(texts[1]);
            Schema reader;
            try {
                reader = new Schema.Parser().parse(texts[0]);
            } catch (RuntimeException error) {
                out.println("invalid\t" + error.toString().replaceAll("\\s", " "));
                continue;
            }
            out.println(reader + "\t" + reads(reader, writer));
        }
    }
}
