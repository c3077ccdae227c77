#include "extras/archive/store/s3_store.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/format.h"
#include "base/text.h"
#include "extras/archive/store/names.h"

namespace strata::archive {
namespace {

constexpr size_t kMaxKeysPerPage = 1000;
// A page may be empty, or have only foreign keys, but not indefinitely.
constexpr int kMaxPagesWithoutObjects = 1000;

class S3Store : public ObjectStore {
 public:
  S3Store(ArchiveUrl url, s3::BucketParts parts)
      : url_(std::move(url)), bucket_(std::move(parts)) {}

  Status Put(const std::string& name, std::string_view bytes) override {
    RETURN_IF_ERROR(CheckObject(name, bytes.size()));
    return Explain("write", name, bucket_.Put(url_.prefix + name, bytes));
  }

  StatusOr<std::string> Get(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    auto bytes = bucket_.Get(url_.prefix + name, kMaxObjectBytes);
    RETURN_IF_ERROR(Explain("read", name, bytes.status()));
    return bytes;
  }

  StatusOr<std::vector<ObjectInfo>> List(const std::string& folder,
                                         const std::string& after,
                                         size_t limit) override {
    RETURN_IF_ERROR(CheckFolder(folder));
    std::vector<ObjectInfo> found;
    // Some servers refuse a start-after outside the prefix.
    s3::ListQuery query = {.prefix = url_.prefix + folder};
    if (after > folder) {
      if (!after.starts_with(folder)) return found;
      query.start_after = url_.prefix + after;
    }
    RETURN_IF_ERROR(Explain("list", folder, ReadPages(query, limit, &found)));
    return found;
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObject(name));
    return Explain("delete", name, bucket_.Delete(url_.prefix + name));
  }

  void Cancel() override { bucket_.Cancel(); }

  std::string UrlOf(std::string_view name) const override {
    std::string url = "s3://" + url_.bucket + "/" + url_.prefix;
    if (name.empty()) url.pop_back();
    return url.append(name);
  }

 private:
  Status Explain(const std::string& verb, std::string_view name,
                 const Status& status) const {
    if (status.ok()) return status;
    Status error =
        status.WithContext(Format("cannot {} {}", verb, UrlOf(name)));
    if (error.code() != Code::kUnauthenticated &&
        error.code() != Code::kPermissionDenied) {
      return error;
    }
    return {Code::kPermissionDenied, error.message(), Reason::kAccessDenied};
  }

  Status ReadPages(s3::ListQuery query, size_t limit,
                   std::vector<ObjectInfo>* found);

  const ArchiveUrl url_;
  s3::Bucket bucket_;
};

Status S3Store::ReadPages(s3::ListQuery query, size_t limit,
                          std::vector<ObjectInfo>* found) {
  std::string previous = query.start_after;
  query.max_keys = std::min(limit, kMaxKeysPerPage);
  for (int fruitless = 0; found->size() < limit; ++fruitless) {
    if (fruitless > kMaxPagesWithoutObjects) {
      return FailedPreconditionError(
          "too many pages of the listing have no object of the archive; give "
          "the archive a prefix of its own");
    }
    ASSIGN_OR_RETURN(const s3::ListPage page, bucket_.List(query));
    for (const auto& [key, bytes] : page.keys) {
      if (key <= previous || !key.starts_with(query.prefix)) {
        return FailedPreconditionError(Format(
            "the server listed {} out of order; an archive needs ListObjectsV2 "
            "with sorted keys, which directory buckets lack",
            QuotedShort(key, 200)));
      }
      previous = key;
      std::string name = key.substr(url_.prefix.size());
      if (found->size() < limit && IsObjectName(name)) {
        found->push_back({std::move(name), bytes});
        fruitless = 0;
      }
    }
    if (page.next_token.empty()) break;
    query.token = page.next_token;
    query.max_keys = kMaxKeysPerPage;
  }
  return Status::Ok();
}

}  // namespace

std::unique_ptr<ObjectStore> NewS3Store(ArchiveUrl url, s3::BucketParts parts) {
  return std::make_unique<S3Store>(std::move(url), std::move(parts));
}

}  // namespace strata::archive
