#include "library/shared/common_options.h"

#include <algorithm>
#include <charconv>
#include <string_view>
#include <type_traits>
#include <utility>

#include "base/env.h"
#include "base/format.h"
#include "base/limits.h"
#include "base/text.h"
#include "library/shared/messages.h"

namespace strata::embed::shared {
namespace {

enum class OptionRule {
  kEqual,    // with another value, the next writer would break its guarantee
  kDefault,  // a process may have its own
  kWithUrl,  // likewise; adopted only along with the archive's URL
};

// Calls visit(name, rule, that field of each of `options`).
void ForEachCommonOption(const auto& visit, auto&... options) {
  using enum OptionRule;
  visit("quota_bytes", kEqual, options.quota_bytes...);
  visit("max_request_bytes", kEqual, options.max_request_bytes...);
  visit("keep_age", kEqual, options.auto_compaction.keep_age...);
  visit("keep_revisions", kEqual, options.auto_compaction.keep_revisions...);
  visit("keep_bytes", kEqual, options.auto_compaction.keep_bytes...);
  visit("file_mode", kEqual, options.file_mode...);
  visit("archive_url", kEqual, options.archive.url...);
  visit("archive_key_file", kEqual, options.archive.key_file...);
  visit("archive_retention", kEqual, options.archive.retention...);
  visit("directory_mode", kDefault, options.directory_mode...);
  visit("compression", kDefault, options.compression...);
  visit("max_tail_bytes", kDefault, options.max_tail_bytes...);
  visit("sync_interval", kDefault, options.durability.interval...);
  visit("archive_interval", kDefault, options.archive.interval...);
  visit("", kDefault, options.archive.base_interval...);
  visit("", kDefault, options.archive.max_backlog_bytes...);
  visit("archive_s3_sse", kWithUrl, options.archive.s3.sse...);
  visit("archive_s3_sse_kms_key_id", kWithUrl,
        options.archive.s3.sse_kms_key_id...);
  visit("", kWithUrl, options.archive.s3.endpoint...);
  visit("", kWithUrl, options.archive.s3.region...);
  visit("", kWithUrl, options.archive.s3.addressing...);
  visit("", kWithUrl, options.archive.s3.ca_file...);
  visit("", kWithUrl, options.archive.s3.credentials_file...);
}

template <typename T>
std::string OptionText(std::string_view name, const T& value) {
  if constexpr (std::is_same_v<T, std::string>) {
    return Quoted(value);
  } else if constexpr (std::is_same_v<T, Duration>) {
    return DurationText(value);
  } else {
    char digits[32] = "0";
    const bool octal = name == "file_mode";
    char* const end = std::to_chars(digits + (octal ? 1 : 0), std::end(digits),
                                    static_cast<int64_t>(value), octal ? 8 : 10)
                          .ptr;
    return {digits, end};
  }
}

template <typename T>
bool IsUnsetLimit(const T& value) {
  if constexpr (std::is_integral_v<T>) {
    return std::cmp_equal(value, DbOptions::kDefaultQuota) ||
           std::cmp_equal(value, DbOptions::kDefaultRequestBytes);
  } else {
    return false;
  }
}

// Processes have different working directories.
Status MakeAbsolute(std::string* path) {
  if (path->empty()) return Status::Ok();
  ASSIGN_OR_RETURN(*path, AbsolutePath(Env::Posix(), *path));
  return Status::Ok();
}

}  // namespace

StatusOr<std::string> EncodeCommonOptions(const DbOptions& options) {
  DbOptions common = options;
  RETURN_IF_ERROR(MakeAbsolute(&common.archive.key_file));
  RETURN_IF_ERROR(MakeAbsolute(&common.archive.s3.ca_file));
  RETURN_IF_ERROR(MakeAbsolute(&common.archive.s3.credentials_file));
  Encoder encoder;
  encoder(options.archive.key_file);
  ForEachCommonOption(
      [&](std::string_view, OptionRule, const auto& field) { encoder(field); },
      common);
  // This field is encoded only if it is set, because releases up to 1.3 refuse
  // options that have a field which they do not know.
  if (options.index_value_bytes) encoder(*options.index_value_bytes);
  return encoder.Take();
}

Status AdoptCommonOptions(std::string encoded, DbOptions* own) {
  Decoder decoder(std::move(encoded));
  std::string key_file_as_given;
  decoder(key_file_as_given);
  DbOptions common;
  ForEachCommonOption(
      [&](std::string_view, OptionRule, auto& field) { decoder(field); },
      common);
  if (decoder.HasMore()) decoder(common.index_value_bytes.emplace());
  RETURN_IF_ERROR(decoder.Finish());
  if (!own->index_value_bytes)
    own->index_value_bytes = common.index_value_bytes;
  if (!key_file_as_given.empty() &&
      own->archive.key_file == key_file_as_given) {
    common.archive.key_file = key_file_as_given;
  } else {
    RETURN_IF_ERROR(MakeAbsolute(&own->archive.key_file));
  }

  const auto is_given = [own](std::string_view name) {
    return std::ranges::count(own->given_options, name) > 0;
  };
  if (own->quota_bytes == 0 &&
      (common.quota_bytes == DbOptions::kDefaultQuota ||
       !is_given("quota_bytes"))) {
    own->quota_bytes = common.quota_bytes;
  }
  if (own->max_request_bytes == limits::kMaxRequestBytes &&
      (common.max_request_bytes == DbOptions::kDefaultRequestBytes ||
       !is_given("max_request_bytes"))) {
    own->max_request_bytes = common.max_request_bytes;
  }

  const bool adopts_url = own->archive.url.empty();
  std::string conflicts;
  const auto adopt = [&](std::string_view name, OptionRule rule, auto& field,
                         const auto& running, const auto& by_default) {
    if (field == by_default && !is_given(name)) {
      if (rule != OptionRule::kWithUrl || adopts_url) field = running;
    } else if (rule == OptionRule::kEqual && field != running) {
      conflicts.append(conflicts.empty() ? "" : ", ").append(name);
      conflicts.append("=").append(
          IsUnsetLimit(running) ? "(the default)" : OptionText(name, running));
    }
  };
  const DbOptions defaults;
  ForEachCommonOption(adopt, *own, common, defaults);
  if (!conflicts.empty()) {
    return FailedPreconditionError(
        Format("{}; pass the same or leave it out, or close the store in all "
               "processes first",
               conflicts));
  }
  if (own->archive.url.starts_with("s3://") &&
      own->archive.s3.driver == nullptr) {
    return FailedPreconditionError(
        "an archive in S3, which this process may have to continue; set "
        "DbOptions::archive.s3.driver to GetS3Driver()");
  }
  return Status::Ok();
}

}  // namespace strata::embed::shared
