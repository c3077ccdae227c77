#include "node/cluster/members/releases.h"

#include <charconv>
#include <memory>
#include <utility>
#include <vector>

#include "node/common/errors.h"

namespace strata::node {

std::optional<Release> ParseRelease(std::string_view text) {
  Release release = {};
  const char* at = text.data();
  const char* const end = at + text.size();
  for (size_t i = 0; i < release.size(); ++i) {
    if (i > 0 && (at == end || *at++ != '.')) return std::nullopt;
    const auto [next, error] = std::from_chars(at, end, release[i]);
    if (error != std::errc() || release[i] < 0) return std::nullopt;
    at = next;
  }
  if (at == end) return release;
  int patch = 0;
  if (*at++ != '.') return std::nullopt;
  const auto [next, error] = std::from_chars(at, end, patch);
  const bool whole = next == end || *next == '-' || *next == '+';
  if (error != std::errc() || !whole) return std::nullopt;
  return release;
}

std::string ToVersion(const Release& release) {
  return std::to_string(release[0]) + "." + std::to_string(release[1]) + ".0";
}

void AskReleases(MemberContext* member,
                 const std::function<void(const Releases&)>& done) {
  LeaderClient* const client = member->world.leader_client;
  const auto releases = std::make_shared<Releases>();
  for (const auto& [id, record] : member->cluster.membership().members) {
    if (id != member->self) releases->emplace(id, errors::NotCapable());
  }
  if (releases->empty() || client == nullptr) return done(*releases);
  const auto waiting = std::make_shared<size_t>(releases->size());
  std::vector<MemberId> others;
  for (const auto& [id, unknown] : *releases) others.push_back(id);
  for (const MemberId id : others) {
    client->Release(
        id, [=, loop = member->world.loop](StatusOr<MemberRelease> release) {
          loop->Post([=, release = std::move(release)] {
            releases->at(id) = release;
            if (--*waiting == 0) done(*releases);
          });
        });
  }
}

}  // namespace strata::node
