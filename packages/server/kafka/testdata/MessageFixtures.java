import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.ApiMessageType;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.ByteBufferAccessor;
import org.apache.kafka.common.protocol.MessageUtil;
import org.apache.kafka.common.protocol.types.BoundField;
import org.apache.kafka.common.protocol.types.Field;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.protocol.types.Struct;
import org.apache.kafka.common.protocol.types.TaggedFields;
import org.apache.kafka.common.protocol.types.Type;
import org.apache.kafka.common.record.internal.MemoryRecords;

/**
 * Prints random messages of every version, as Kafka writes them and as JSON. README.md has the command.
 * Arguments: messages of each version and direction, comma-separated API keys.
 */
public class MessageFixtures {
  private static final String[] CHARACTERS = {"a", "Z", "0", ".", "-", " ", "\"", "\n", "é", "漢", "😀"};
  private static final HexFormat HEX = HexFormat.of();

  private final Random random = new Random(1);

  public static void main(String[] args) {
    int count = Integer.parseInt(args[0]);
    int[] keys = Arrays.stream(args[1].split(",")).mapToInt(Integer::parseInt).sorted().toArray();
    PrintStream out = new PrintStream(System.out, false, StandardCharsets.UTF_8);
    MessageFixtures fixtures = new MessageFixtures();
    for (int key : keys) fixtures.write(out, ApiMessageType.fromApiKey((short) key), count);
    out.flush();
  }

  private void write(PrintStream out, ApiMessageType api, int count) {
    for (short version = api.lowestSupportedVersion(); version <= api.highestSupportedVersion(false); version++) {
      for (boolean isRequest : new boolean[] {true, false}) {
        Schema schema = (isRequest ? api.requestSchemas() : api.responseSchemas())[version];
        for (int i = 0; i < count; i++) {
          // The first message has Kafka's default values.
          ApiMessage message = isRequest ? api.newRequest() : api.newResponse();
          if (i > 0) message = read(api, isRequest, version, bytes(schema));
          String hex = HEX.formatHex(MessageUtil.byteBufferToArray(MessageUtil.toByteBufferAccessor(message, version).buffer()));
          String kind = isRequest ? "request" : "response";
          out.println(api.apiKey() + " " + version + " " + kind + " x" + hex + " " + json(message, version));
        }
      }
    }
  }

  private static ApiMessage read(ApiMessageType api, boolean isRequest, short version, ByteBuffer bytes) {
    ApiMessage message = isRequest ? api.newRequest() : api.newResponse();
    message.read(new ByteBufferAccessor(bytes), version);
    if (bytes.hasRemaining()) throw new IllegalStateException(api.name + " " + version + ": bytes are left");
    return message;
  }

  private static Object json(ApiMessage message, short version) {
    try {
      Class<?> converter = Class.forName(message.getClass().getName() + "JsonConverter");
      return converter.getMethod("write", message.getClass(), short.class, boolean.class).invoke(null, message, version, false);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e);
    }
  }

  private ByteBuffer bytes(Schema schema) {
    Struct struct = struct(schema);
    ByteBuffer buffer = ByteBuffer.allocate(struct.sizeOf());
    struct.writeTo(buffer);
    return buffer.flip();
  }

  private Struct struct(Schema schema) {
    Struct struct = new Struct(schema);
    for (BoundField field : schema.fields()) struct.set(field, value(field.def.type));
    return struct;
  }

  private Object value(Type type) {
    if (type.isNullable() && random.nextInt(4) == 0) return null;
    if (type instanceof Schema schema) return struct(schema);
    if (type instanceof TaggedFields tagged) {
      Map<Integer, Object> values = new TreeMap<>();
      for (Map.Entry<Integer, Field> field : tagged.fields().entrySet()) {
        if (random.nextBoolean()) values.put(field.getKey(), value(field.getValue().type));
      }
      return values;
    }
    if (type.isArray()) {
      Object[] values = new Object[random.nextInt(4) == 0 ? 0 : 1 + random.nextInt(2)];
      for (int i = 0; i < values.length; i++) values[i] = value(type.arrayElementType().get());
      return values;
    }
    String name = type.toString().replace("COMPACT_", "").replace("NULLABLE_", "");
    return switch (name) {
      case "BOOLEAN" -> random.nextBoolean();
      case "INT8" -> (byte) integer(8);
      case "INT16" -> (short) integer(16);
      case "UINT16" -> (int) integer(17) & 0xffff;
      case "INT32" -> (int) integer(32);
      case "UINT32" -> integer(33) & 0xffff_ffffL;
      case "INT64" -> integer(54);
      case "FLOAT64" -> random.nextInt(1000) / 8.0;
      case "UUID" -> random.nextInt(4) == 0 ? Uuid.ZERO_UUID : new Uuid(random.nextLong(), random.nextLong());
      case "STRING" -> string();
      case "BYTES" -> blob();
      case "RECORDS" -> MemoryRecords.readableRecords(blob());
      default -> throw new IllegalStateException("no random value for " + name);
    };
  }

  /** A signed integer of at most `bits` bits, often a small one. -2^53 is left out, because no double near it is unique. */
  private long integer(int bits) {
    int used = random.nextInt(3) == 0 ? bits : Math.min(bits, 4);
    return Math.max(random.nextLong() >> (64 - used), -(1L << 53) + 1);
  }

  private String string() {
    StringBuilder text = new StringBuilder();
    int length = random.nextInt(20) == 0 ? 70 : random.nextInt(6);
    for (int i = 0; i < length; i++) text.append(CHARACTERS[random.nextInt(CHARACTERS.length)]);
    return text.toString();
  }

  private ByteBuffer blob() {
    byte[] bytes = new byte[random.nextInt(20) == 0 ? 200 : random.nextInt(12)];
    random.nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }
}
