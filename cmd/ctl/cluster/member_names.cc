#include "cmd/ctl/cluster/member_names.h"

#include <algorithm>

#include "base/bytes.h"
#include "base/cli/numbers.h"
#include "base/format.h"
#include "base/strings.h"
#include "base/text.h"

namespace strata::ctl {
namespace {

// Shorter hexadecimal words may be names: "a", or a container's 12-digit host
// name. Longer ones need no lookup.
constexpr size_t kCertainIdDigits = 13;

}  // namespace

std::string LabelOf(const etcdserverpb::Member& member) {
  return member.name().empty() ? HexId(member.id()) : member.name();
}

StatusOr<uint64_t> FindMember(const Members& members, const std::string& word) {
  const StatusOr<uint64_t> number = line::ParseUint(word, 16);
  std::vector<std::string> labels;
  std::vector<std::string> ids;  // of those with this name
  uint64_t named = 0;
  for (const etcdserverpb::Member& member : members) {
    if (number.ok() && *number == member.id()) return member.id();
    labels.push_back(LabelOf(member));
    if (word.empty() || member.name() != word) continue;
    named = member.id();
    ids.push_back(HexId(named));
  }
  if (ids.size() == 1) return named;
  if (!ids.empty()) {
    return InvalidArgumentError(
        Format("several members are named {}; give one of their IDs: {}",
               Quoted(word), Join(ids, ", ")));
  }
  std::ranges::sort(labels);
  return NotFoundError(
      Format("no member has the name or ID {}; the members are {}",
             Quoted(word), Join(labels, ", ")));
}

line::Outcome ResolveMember(Context& context, const std::string& word,
                            uint64_t* id) {
  const StatusOr<uint64_t> number = line::ParseUint(word, 16);
  if (number.ok()) *id = *number;
  if (number.ok() && word.size() >= kCertainIdDigits) return {};
  etcdserverpb::MemberListRequest request;
  request.set_linearizable(true);
  ASSIGN_OR_RETURN(const auto list,
                   Call<etcdserverpb::MemberListResponse>(
                       context, "/etcdserverpb.Cluster/MemberList", request));
  const StatusOr<uint64_t> found =
      FindMember({list.members().begin(), list.members().end()}, word);
  if (found.ok()) *id = *found;
  if (number.ok() && found.status().code() == Code::kNotFound) return {};
  return {found.status(), line::Exit::kBadArguments};
}

}  // namespace strata::ctl
