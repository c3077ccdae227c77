#include "node/replication/incoming_database.h"

#include <memory>
#include <utility>

#include "engine/btree/page/meta.h"
#include "engine/btree/zstd/image_writer.h"

namespace strata::node {
namespace {

using engine::btree::ImageWriter;

class ImageFilter final : public raft::IncomingSnapshot {
 public:
  explicit ImageFilter(ImageWriter::Options options)
      : writer_(ImageWriter::New(std::move(options))) {}

  Status Write(std::string_view bytes) override {
    return writer_->Write(bytes);
  }
  Status Finish() override { return writer_->Finish(); }

 private:
  const std::unique_ptr<ImageWriter> writer_;
};

}  // namespace

raft::IncomingOptions StoreDatabaseWith(Compression compression, Env* env) {
  const auto filter = [compression, env](raft::IncomingOptions::Target file) {
    return std::make_unique<ImageFilter>(
        ImageWriter::Options{.compression = compression,
                             .write = std::move(file.write),
                             .env = env,
                             .scratch_path = std::move(file.scratch_path),
                             .name = std::move(file.path)});
  };
  return {.filter = filter,
          .compressed_format = compression == Compression::kZstd
                                   ? engine::btree::kCompressedVersion
                                   : 0};
}

}  // namespace strata::node
