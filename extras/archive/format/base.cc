#include "extras/archive/format/base.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <vector>

#include "base/format.h"
#include "engine/btree/zstd/image_writer.h"

namespace strata::archive {
namespace {

// Cuts a stream into parts, and counts them in a manifest.
class PartWriter {
 public:
  PartWriter(const Archive* archive, uint64_t part_bytes, Manifest* manifest)
      : archive_(archive), part_bytes_(part_bytes), manifest_(manifest) {}

  Status Write(std::string_view piece) {
    while (!piece.empty()) {
      const std::string_view fits = piece.substr(0, part_bytes_ - part_.size());
      // Growing by doubling could take twice the part's size.
      if (part_.size() + fits.size() > part_bytes_ / 16) {
        part_.reserve(part_bytes_);
      }
      part_ += fits;
      piece.remove_prefix(fits.size());
      if (part_.size() == part_bytes_) RETURN_IF_ERROR(Flush());
    }
    return Status::Ok();
  }

  Status Flush() {
    if (part_.empty()) return Status::Ok();
    ASSIGN_OR_RETURN(
        const uint64_t stored,
        archive_->Put(manifest_->name.PartName(manifest_->parts), part_));
    ++manifest_->parts;
    manifest_->bytes += part_.size();
    manifest_->stored_bytes += stored;
    part_.clear();
    return Status::Ok();
  }

 private:
  const Archive* const archive_;
  const uint64_t part_bytes_;
  Manifest* const manifest_;
  std::string part_;
};

Status WriteParts(const Archive& archive, uint64_t part_bytes,
                  const snapshot::DatabaseWriter& database,
                  Manifest* manifest) {
  PartWriter parts(&archive, std::clamp<uint64_t>(part_bytes, 1, kPartBytes),
                   manifest);
  snapshot::Sha256 checksum;
  RETURN_IF_ERROR(database([&](std::string_view piece) {
    checksum.Update(piece);
    return parts.Write(piece);
  }));
  manifest->sha256 = checksum.Finish();
  RETURN_IF_ERROR(parts.Write(manifest->sha256));
  return parts.Flush();
}

}  // namespace

StatusOr<Manifest> PutBase(const Archive& archive, const Timeline& timeline,
                           const BaseDescription& description,
                           const snapshot::DatabaseWriter& database) {
  Manifest manifest{
      .name = {timeline.id, description.position, archive.RandomId()},
      .term = description.term,
      .fingerprint = description.fingerprint,
      .settings = description.settings,
      .interval = description.interval};
  Position& position = manifest.name.position;
  position.time = std::max<int64_t>(position.time, 0);
  RETURN_IF_ERROR(archive.PutTimeline(timeline));
  Status written =
      WriteParts(archive, description.part_bytes, database, &manifest);
  if (!written.ok()) {
    // On a full destination, these parts would take the segments' space.
    for (uint64_t number = 0; number < manifest.parts; ++number) {
      if (!archive.store()->Delete(manifest.name.PartName(number)).ok()) break;
    }
    return written;
  }
  ASSIGN_OR_RETURN(const std::vector<BaseName> others,
                   archive.ListBases(timeline.id));
  for (const BaseName& other : others) {
    if (other.position.index <= position.index) manifest.previous = other;
  }
  RETURN_IF_ERROR(
      archive.Put(manifest.name.ToString(), EncodeRecord(manifest)).status());
  RETURN_IF_ERROR(
      archive.AdvanceHead(timeline.id, {.base = manifest.name}).status());
  return manifest;
}

Status CheckBaseComplete(const Archive& archive, const BaseName& base) {
  ASSIGN_OR_RETURN(const Manifest manifest, archive.GetManifest(base));
  std::string before_first = base.PartName(0);
  before_first.pop_back();
  uint64_t parts = 0, bytes = 0;
  RETURN_IF_ERROR(archive.ForEachObject(
      PartFolder(base.timeline), before_first, [&](const ObjectInfo& object) {
        if (object.name == base.PartName(parts)) {
          ++parts;
          bytes += object.bytes;
        }
        return parts < manifest.parts;
      }));
  if (parts < manifest.parts) {
    return NotFoundError(
        Format("{} is missing", archive.UrlOf(base.PartName(parts))));
  }
  if (bytes == manifest.stored_bytes) return Status::Ok();
  return DataLossError(
      Format("{} is damaged: its parts do not have the size that it names",
             archive.UrlOf(base.ToString())));
}

Status ReadBase(const Archive& archive, const Manifest& manifest,
                const snapshot::ByteSink& sink) {
  Status mismatch = DataLossError(Format(
      "{} is damaged: its parts do not have the size and SHA-256 that it names",
      archive.UrlOf(manifest.name.ToString())));
  if (manifest.bytes < snapshot::kSha256Bytes) return mismatch;
  uint64_t left = manifest.bytes - snapshot::kSha256Bytes;
  snapshot::Sha256 checksum;
  std::string trailer;
  for (uint64_t number = 0; number < manifest.parts; ++number) {
    ASSIGN_OR_RETURN(const std::string part,
                     archive.Get(manifest.name.PartName(number)));
    const std::string_view piece = std::string_view(part).substr(0, left);
    left -= piece.size();
    trailer.append(part, piece.size());
    if (trailer.size() > snapshot::kSha256Bytes) return mismatch;
    checksum.Update(piece);
    RETURN_IF_ERROR(sink(piece));
  }
  const bool matches =
      trailer == manifest.sha256 && trailer == checksum.Finish();
  return matches ? Status::Ok() : mismatch;
}

Status DownloadBase(const Archive& archive, const Manifest& manifest, Env* env,
                    const std::string& path,
                    const std::function<Status(uint64_t)>& progress,
                    Compression compression) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   env->Open(path, OpenMode::kCreateNew));
  const auto writer = engine::btree::ImageWriter::New(
      {.compression = compression,
       .write = std::bind_front(snapshot::WriteThrough, file.get()),
       .env = env,
       .scratch_path = path + ".part",
       .name = archive.UrlOf(manifest.name.ToString())});
  uint64_t offset = 0;
  Status status = ReadBase(archive, manifest, [&](std::string_view piece) {
    RETURN_IF_ERROR(writer->Write(piece));
    offset += piece.size();
    return progress == nullptr ? Status::Ok() : progress(offset);
  });
  if (status.ok()) status = writer->Finish();
  if (!status.ok()) env->Remove(path).IgnoreError();
  return status;
}

}  // namespace strata::archive
