// Compares and copies the settings that are in effect for topics. They include the defaults in the files of the source's
// brokers, which MirrorMaker leaves out.

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.common.config.ConfigResource;

record Settings(Cluster source, Cluster target, String ignored, Report report) {
  /** These settings name the brokers of one cluster. */
  private static final String THROTTLES = ".*\\.throttled\\.replicas";
  /** These settings decide which records a topic accepts and keeps, so they count even if both sides call them defaults. */
  private static final String ESSENTIAL = "retention\\..*|cleanup\\.policy|max\\.message\\.bytes|message\\.timestamp\\.type";

  private record Difference(ConfigEntry wanted, String actual) {}

  void compare(Collection<String> topics) throws Exception {
    for (var topic : topics)
      for (var each : differences(topic))
        report.problem("topic %s: %s is %s in %s, %s in %s", topic, each.wanted.name(), each.wanted.value(), source, each.actual, target);
  }

  void copy(Collection<String> topics) throws Exception {
    for (var topic : topics) {
      var entries = differences(topic).stream().map(Difference::wanted).toList();
      if (entries.isEmpty()) continue;
      // One request changes them all, because some settings are valid only together.
      var changes = entries.stream().map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET)).toList();
      var result = target.admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), changes));
      var pairs = entries.stream().map(entry -> entry.name() + "=" + entry.value()).toList();
      report.change("topic " + topic + ": " + String.join(", ", pairs), result.all());
    }
  }

  private List<Difference> differences(String topic) throws Exception {
    var copies = target.settings(topic);
    var differences = new ArrayList<Difference>();
    for (var wanted : source.settings(topic).entries()) {
      var name = wanted.name();
      // Tidemark describes the settings that Kafka lacks as read-only.
      if (wanted.isReadOnly() || name.matches(THROTTLES) || name.matches(ignored)) continue;
      var copy = copies.get(name);
      var isDefault = wanted.isDefault() && (copy == null || copy.source() != ConfigEntry.ConfigSource.DYNAMIC_TOPIC_CONFIG);
      if (isDefault && !name.matches(ESSENTIAL)) continue;
      var actual = copy == null ? "unknown" : copy.value();
      if (!Objects.equals(wanted.value(), actual)) differences.add(new Difference(wanted, actual));
    }
    differences.sort(Comparator.comparing(each -> each.wanted.name()));
    return differences;
  }
}
