// The commands of migrate.sh. Contract: the exit code is 0 only if a command has done all of its work and found no problem.

import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;

final class Migrate {
  private static final String USAGE = """
      Usage: migrate.sh COMMAND SOURCE=HOST:PORT TARGET=HOST:PORT [OPTIONS]

      Commands:
        compare          Print "same", or the differences in topics, settings, records, groups, ACLs, quotas and users
        copy-access      Add the ACLs and quotas of the source to the target
        copy-settings    Set the topic settings that differ in the target
        prepare-return   Make a mirror from the target back to the source begin after the current records

      Options of compare and copy-settings:
        --topics REGEX            only these topics
        --ignore-settings REGEX   leave out these topic settings
      Options of compare:
        --groups REGEX            only these consumer groups
        --since TIME              only records with a timestamp from TIME on, such as 2027-01-31T08:00:00Z

      SOURCE and TARGET are MirrorMaker's names for the clusters. If MIRROR_CONFIG names its file, the logins come from there.
      The exit code is 1 after a difference or a rejected change, and 2 if the command could not run.""";

  private static final Map<String, List<String>> OPTIONS = Map.of(
      "compare", List.of("--topics", "--ignore-settings", "--groups", "--since"),
      "copy-access", List.of(),
      "copy-settings", List.of("--topics", "--ignore-settings"),
      "prepare-return", List.of());

  public static void main(String[] args) {
    var isValid = args.length >= 3 && args.length % 2 == 1 && OPTIONS.containsKey(args[0]);
    var options = new HashMap<String, String>();
    for (int at = 3; isValid && at < args.length; at += 2)
      isValid = OPTIONS.get(args[0]).contains(args[at]) && options.put(args[at], args[at + 1]) == null;
    if (!isValid) exit(USAGE);

    var report = new Report();
    try (var source = new Cluster(args[1]); var target = new Cluster(args[2])) {
      run(args[0], source, target, options, report);
    } catch (OutOfMemoryError error) {
      exit("error: out of memory: raise the heap, for example with KAFKA_OPTS=-Xmx8g, or use --since");
    } catch (Exception error) {
      var message = new StringBuilder("error");
      for (Throwable cause = error; cause != null; cause = cause.getCause())
        if (!(cause instanceof ExecutionException)) message.append(": ").append(cause.getMessage());
      exit(message.toString());
    }
    if (report.hasProblems()) System.exit(1);
    System.out.println(args[0].equals("compare") ? "same" : "done");
  }

  private static void run(String command, Cluster source, Cluster target, Map<String, String> options, Report report)
      throws Exception {
    if (source.brokers().equals(target.brokers())) throw new IllegalArgumentException("both addresses lead to the same cluster");
    var pattern = options.getOrDefault("--topics", ".*");
    var settings = new Settings(source, target, options.getOrDefault("--ignore-settings", ""), report);
    var access = new Access(source, target, report);
    switch (command) {
      case "copy-access" -> access.copy();
      case "copy-settings" -> settings.copy(commonTopics(source, target, pattern, report).keySet());
      case "prepare-return" -> WayBack.prepare(source, target);
      default -> {
        var since = options.containsKey("--since") ? Instant.parse(options.get("--since")) : null;
        var topics = commonTopics(source, target, pattern, report);
        settings.compare(topics.keySet());
        access.compare();
        var records = new Records(source, target, options.getOrDefault("--groups", "(?!console-consumer-).*"), since, report);
        for (var topic : topics.entrySet()) records.compare(topic.getKey(), topic.getValue());
      }
    }
  }

  /** Returns the partition counts of the source's topics that the target has with the same count, and reports the others. */
  private static Map<String, Integer> commonTopics(Cluster source, Cluster target, String pattern, Report report) throws Exception {
    var topics = source.partitionCounts(pattern);
    if (topics.isEmpty()) throw new IllegalArgumentException(source + " shows no topic that matches " + pattern);
    var copies = target.partitionCounts(pattern);
    topics.forEach((topic, count) -> {
      if (!copies.containsKey(topic)) report.problem("topic %s: missing in %s", topic, target);
      else if (!count.equals(copies.get(topic)))
        report.problem("topic %s: %d partitions in %s, %d in %s", topic, count, source, copies.get(topic), target);
    });
    topics.entrySet().retainAll(copies.entrySet());
    return topics;
  }

  private static void exit(String message) {
    System.err.println(message);
    System.exit(2);
  }
}
