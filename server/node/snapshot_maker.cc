#include "server/node/snapshot_maker.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "engine/meta.h"
#include "snapshot/snap_file.h"

namespace strata {
namespace {

constexpr std::string_view kClusterVersionKey = "clusterVersion";

StatusOr<MemberId> ParseId(const std::string& hex) {
  const std::string padded =
      std::string(16 - std::min<size_t>(16, hex.size()), '0') + hex;
  std::string bytes;
  if (padded.size() != 16 || !FromHex(padded, &bytes)) {
    return DataLossError("the members table has the key " + Printable(hex));
  }
  return MemberId(LoadBig64(bytes.data()));
}

// Returns the membership stored in `image`.
StatusOr<Membership> MembersOf(const StoreImage& image) {
  Membership membership;
  ASSIGN_OR_RETURN(const auto members, image.List(Table::kMembers));
  for (const auto& [key, json] : members) {
    ASSIGN_OR_RETURN(MemberRecord member, DecodeMemberJson(json));
    ASSIGN_OR_RETURN(member.id, ParseId(key));
    membership.members.emplace(member.id, std::move(member));
  }
  ASSIGN_OR_RETURN(const auto removed, image.List(Table::kMembersRemoved));
  for (const auto& [key, mark] : removed) {
    ASSIGN_OR_RETURN(const MemberId id, ParseId(key));
    membership.removed.push_back(id);
  }
  ASSIGN_OR_RETURN(const auto cluster, image.List(Table::kCluster));
  for (const auto& [key, value] : cluster) {
    if (key == kClusterVersionKey) membership.cluster_version = value;
  }
  return membership;
}

// Returns the raft configuration stored in `image`.
StatusOr<raft::ConfState> ConfStateOf(const StoreImage& image) {
  ASSIGN_OR_RETURN(const auto records, image.List(Table::kMeta));
  for (const auto& [key, json] : records) {
    if (key == meta::kConfState) return DecodeConfStateJson(json);
  }
  return InternalError("the database does not say who votes");
}

}  // namespace

void SnapshotMaker::Make(raft::Message message,
                         std::function<void(StatusOr<OutgoingSnapshot>)> done) {
  store_->Flush([this, message = std::move(message),
                 done = std::move(done)](const Status& flushed) {
    auto image = flushed.ok()
                     ? store_->Image()
                     : StatusOr<std::shared_ptr<const StoreImage>>(flushed);
    member_->world.loop->Post([this, message, image = std::move(image), done] {
      if (!image.ok()) return done(image.status());
      done(Complete(message, *image));
    });
  });
}

StatusOr<OutgoingSnapshot> SnapshotMaker::Complete(
    raft::Message message, std::shared_ptr<const StoreImage> image) {
  const LogIndex index = image->applied();
  const std::optional<Term> term = consensus_->TermAt(index);
  if (!term) return OutOfRangeError("the log has gone on meanwhile");
  ASSIGN_OR_RETURN(const Membership membership, MembersOf(*image));
  raft::Snapshot& snapshot = *message.snapshot;
  snapshot.metadata.index = index;
  snapshot.metadata.term = *term;
  ASSIGN_OR_RETURN(snapshot.metadata.conf_state, ConfStateOf(*image));
  snapshot.data = EncodeV2Store(membership, index);
  OutgoingSnapshot outgoing;
  outgoing.message = std::move(message);
  outgoing.write_database =
      [image = std::move(image)](const OutgoingSnapshot::Sink& sink) {
        return image->Write(sink);
      };
  outgoing.database_bytes = store_->Sizes().file_bytes;
  return outgoing;
}

}  // namespace strata
