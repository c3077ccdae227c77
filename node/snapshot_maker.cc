#include "node/snapshot_maker.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/convertible.h"
#include "engine/meta.h"
#include "node/directory/stored_cluster.h"
#include "snapshot/snap_file.h"

namespace strata::node {
namespace {

// Returns the raft configuration stored in `image`.
StatusOr<raft::ConfState> ConfStateOf(const engine::StoreImage& image) {
  ASSIGN_OR_RETURN(const auto records, image.List(engine::Table::kMeta));
  for (const auto& [key, json] : records) {
    if (key == engine::meta::kConfState)
      return snapshot::DecodeConfStateJson(json);
  }
  return InternalError("the database has no raft configuration");
}

raft::OutgoingSnapshot::Compressed CompressedFormOf(
    const std::shared_ptr<const engine::StoreImage>& image) {
  const auto* const compressed =
      dynamic_cast<const engine::CompressedImage*>(image.get());
  if (compressed == nullptr) return {};
  std::optional<engine::CompressedFile> file = compressed->File();
  if (!file) return {};
  // The function borrows the image.
  return {
      .format = file->version,
      .write =
          [image, write = std::move(file->write)](
              const raft::OutgoingSnapshot::Sink& sink) { return write(sink); },
      .bytes = file->bytes};
}

}  // namespace

void SnapshotMaker::Make(
    raft::Message message,
    std::function<void(StatusOr<raft::OutgoingSnapshot>)> done) {
  store_->Flush([this, message = std::move(message),
                 done = std::move(done)](const Status& flushed) {
    auto image =
        flushed.ok()
            ? store_->Image()
            : StatusOr<std::shared_ptr<const engine::StoreImage>>(flushed);
    member_->world.loop->Post([this, message, image = std::move(image), done] {
      if (!image.ok()) return done(image.status());
      done(Complete(message, *image));
    });
  });
}

StatusOr<raft::OutgoingSnapshot> SnapshotMaker::Complete(
    raft::Message message, std::shared_ptr<const engine::StoreImage> image) {
  const LogIndex index = image->applied();
  const std::optional<Term> term = consensus_->TermAt(index);
  if (!term)
    return OutOfRangeError(
        "the log advanced while the snapshot was being created");
  ASSIGN_OR_RETURN(const snapshot::Membership membership,
                   StoredMembership([&](engine::Table table) {
                     return image->List(table);
                   }));
  raft::Snapshot& snapshot = *message.snapshot;
  snapshot.metadata.index = index;
  snapshot.metadata.term = *term;
  ASSIGN_OR_RETURN(snapshot.metadata.conf_state, ConfStateOf(*image));
  snapshot.data = snapshot::EncodeV2Store(membership, index);
  raft::OutgoingSnapshot outgoing;
  outgoing.message = std::move(message);
  outgoing.compressed = CompressedFormOf(image);
  outgoing.write_database =
      [image = std::move(image)](const raft::OutgoingSnapshot::Sink& sink) {
        return image->Write(sink);
      };
  const engine::BackendSizes sizes = store_->Sizes();
  outgoing.database_bytes = sizes.file_bytes + sizes.saved_bytes;
  return outgoing;
}

}  // namespace strata::node
