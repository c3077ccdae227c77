#include "cmd/ctl/output/permissions.h"

#include "base/format.h"
#include "base/strings.h"

namespace strata::ctl {
namespace {

constexpr std::string_view kOpenEnd("\0", 1);

std::string Line(const authpb::Permission& permission, Release release) {
  const std::string& key = permission.key();
  const std::string& range_end = permission.range_end();
  if (range_end.empty()) return "\t" + key + "\n";
  std::string line = "\t" + RangeText(key, range_end);
  const bool named = !key.empty() || release < Release::k3_6;
  if (named && PrefixEnd(key) == range_end) line += Format(" (prefix {})", key);
  return line + "\n";
}

}  // namespace

std::string RangeText(std::string_view key, std::string_view range_end) {
  std::string text = Format("[{}, ", key);
  if (range_end == kOpenEnd) return Format("{}<open ended>", text);
  return text + std::string(range_end) + ")";
}

std::string PermissionsText(std::string_view role,
                            const etcdserverpb::AuthRoleGetResponse& answer,
                            Release release) {
  std::string reads;
  std::string writes;
  for (const auto& permission : answer.perm()) {
    const std::string line = Line(permission, release);
    if (permission.permtype() != authpb::Permission::WRITE) reads += line;
    if (permission.permtype() != authpb::Permission::READ) writes += line;
  }
  // This role has all permissions implicitly.
  if (role == "root" && answer.perm().empty() && release >= Release::k3_6) {
    reads = writes = "\t" + RangeText("", kOpenEnd) + "\n";
  }
  return Format("Role {}\nKV Read:\n{}KV Write:\n{}", role, reads, writes);
}

}  // namespace strata::ctl
