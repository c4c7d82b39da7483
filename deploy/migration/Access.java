// Compares and copies ACLs and quotas. SCRAM users are only compared, because no cluster reveals their keys.
// Contract: what only the target has, such as the rules for its operators, is neither reported nor removed.

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.errors.SecurityDisabledException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.quota.ClientQuotaFilter;

record Access(Cluster source, Cluster target, Report report) {
  private record Quota(ClientQuotaEntity entity, String name, double value) {
    @Override
    public String toString() {
      var parts = new TreeSet<String>();
      entity.entries().forEach((type, id) -> parts.add(id == null ? "default " + type : type + " " + id));
      return "quota %s=%s of %s".formatted(name, value, String.join(" and ", parts));
    }
  }

  void compare() throws Exception {
    var missing = new TreeSet<>(users(source));
    missing.removeAll(users(target));
    for (var acl : missingAcls()) missing.add(describe(acl));
    for (var quota : missingQuotas()) missing.add(quota.toString());
    for (var each : missing) report.problem("%s: missing in %s", each, target);
  }

  void copy() throws Exception {
    for (var acl : missingAcls()) report.change(describe(acl), target.admin.createAcls(List.of(acl)).all());
    for (var quota : missingQuotas()) {
      var change = new ClientQuotaAlteration(quota.entity, List.of(new ClientQuotaAlteration.Op(quota.name, quota.value)));
      report.change(quota.toString(), target.admin.alterClientQuotas(List.of(change)).all());
    }
  }

  /** Rules that deny come first, so that an interrupted copy allows no more than the source does. */
  private List<AclBinding> missingAcls() throws Exception {
    var missing = new ArrayList<>(acls(source));
    missing.removeAll(acls(target));
    missing.sort((one, other) -> one.entry().permissionType().compareTo(other.entry().permissionType()));
    return missing;
  }

  private List<Quota> missingQuotas() throws Exception {
    var copies = target.admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get();
    var missing = new ArrayList<Quota>();
    source.admin.describeClientQuotas(ClientQuotaFilter.all()).entities().get().forEach((entity, limits) ->
        limits.forEach((name, value) -> {
          if (!value.equals(copies.getOrDefault(entity, Map.of()).get(name))) missing.add(new Quota(entity, name, value));
        }));
    return missing;
  }

  private static Set<AclBinding> acls(Cluster cluster) throws Exception {
    try {
      return Set.copyOf(cluster.admin.describeAcls(AclBindingFilter.ANY).values().get());
    } catch (ExecutionException error) {
      if (error.getCause() instanceof SecurityDisabledException) return Set.of();
      throw error;
    }
  }

  private static Set<String> users(Cluster cluster) throws Exception {
    var users = new HashSet<String>();
    for (var user : cluster.admin.describeUserScramCredentials().all().get().values())
      for (var login : user.credentialInfos()) users.add("user " + user.name() + " with " + login.mechanism().mechanismName());
    return users;
  }

  private static String describe(AclBinding acl) {
    var rule = acl.entry();
    var resource = acl.pattern();
    return "ACL %s %s from %s to %s %s %s %s".formatted(rule.permissionType(), rule.principal(), rule.host(), rule.operation(),
        resource.patternType(), resource.resourceType(), resource.name());
  }
}
