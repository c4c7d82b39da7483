#!/usr/bin/env bash
# MirrorMaker 2 of Apache Kafka 4.3.1: IdentityReplicationPolicy renames every topic whose name ends with "heartbeats".
#
# The policy is meant to keep the names of topics, except for MirrorMaker's own topic `heartbeats`. It recognizes that topic by the end of the
# name, without a separator. So an application's topic `device-heartbeats` is copied to `old.device-heartbeats`, where its consumers do not look,
# although the same policy says that it is no heartbeats topic.
#
# The policy runs here without MirrorMaker. Needs Java 17 and Maven.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat >pom.xml <<'XML'
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>finding</groupId>
  <artifactId>policy</artifactId>
  <version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.kafka</groupId><artifactId>connect-mirror-client</artifactId><version>4.3.1</version></dependency>
  </dependencies>
</project>
XML
mvn -q -B dependency:copy-dependencies -DoutputDirectory=libs >maven.log 2>&1 || { tail maven.log; exit 1; }

cat >Names.java <<'JAVA'
public class Names {
  public static void main(String[] topics) {
    var policy = new org.apache.kafka.connect.mirror.IdentityReplicationPolicy();
    for (String topic : topics) {
      System.out.println(topic + " -> " + policy.formatRemoteTopic("old", topic) + ", heartbeats topic: " + policy.isHeartbeatsTopic(topic));
    }
  }
}
JAVA
seen=$(java -cp 'libs/*' Names.java orders device-heartbeats 2>/dev/null)
expected="orders -> orders, heartbeats topic: false
device-heartbeats -> old.device-heartbeats, heartbeats topic: false"
echo "$seen"
[ "$seen" = "$expected" ] || { echo "the behavior has changed; before it was:"; echo "$expected"; exit 1; }
