#include "rpc/api/keep_call.h"

#include <algorithm>
#include <optional>

#include "base/wire.h"
#include "engine/stamp.h"

namespace strata::rpc {
namespace {

int64_t NanosOrZero(const std::optional<Timestamp>& time) {
  return time ? Duration(time->time_since_epoch()).count() : 0;
}

std::optional<Timestamp> TimeOrNone(int64_t nanos) {
  return nanos != 0 ? std::optional(engine::TimestampOf(nanos)) : std::nullopt;
}

// Calls take(&message, field, its number's value), which may return an error.
template <typename Message, typename Take>
StatusOr<Message> DecodeWith(std::string_view bytes, const Take& take) {
  Message message;
  wire::Reader reader(bytes);
  for (wire::Field field; reader.Next(&field);) {
    RETURN_IF_ERROR(take(&message, field, static_cast<int64_t>(field.varint)));
  }
  if (reader.ok()) return message;
  return InvalidArgumentError("cannot decode a message about kept history");
}

StatusOr<KeptPrefix> DecodeKeptPrefix(std::string_view bytes) {
  return DecodeWith<KeptPrefix>(
      bytes,
      [](KeptPrefix* kept, const wire::Field& field, int64_t value) -> Status {
        if (field.number == 1) {
          ASSIGN_OR_RETURN(kept->rule, DecodeKeepRule(field.bytes));
        }
        if (field.number == 2) kept->oldest_revision = Revision(value);
        if (field.number == 3) kept->oldest_time = TimeOrNone(value);
        if (field.number == 4) kept->bytes = field.varint;
        if (field.number == 5) kept->versions = field.varint;
        if (field.number == 6) kept->cut_short = value != 0;
        if (field.number == 7) kept->lost = value != 0;
        if (field.number == 8) kept->counted = value == 1;
        return Status::Ok();
      });
}

// A cause of a later release becomes kLost.
StatusOr<HistoryGap> DecodeGap(std::string_view bytes) {
  using Cause = HistoryGap::Cause;
  return DecodeWith<HistoryGap>(
      bytes, [](HistoryGap* gap, const wire::Field& field, int64_t value) {
        if (field.number == 1) gap->begin = field.bytes;
        if (field.number == 2) gap->end = field.bytes;
        if (field.number == 3) {
          gap->cause = static_cast<Cause>(
              std::min(field.varint, static_cast<uint64_t>(Cause::kLost)));
        }
        if (field.number == 4) gap->prefix = field.bytes;
        if (field.number == 5) gap->oldest_revision = Revision(value);
        if (field.number == 6) gap->oldest_time = TimeOrNone(value);
        return Status::Ok();
      });
}

}  // namespace

std::string EncodeKeepRule(const KeepRule& rule) {
  std::string bytes;
  wire::AppendNonEmpty(&bytes, 1, rule.prefix);
  wire::AppendNonZero(&bytes, 2, rule.age.count());
  wire::AppendNonZero(&bytes, 3, static_cast<int64_t>(rule.max_bytes));
  return bytes;
}

StatusOr<KeepRule> DecodeKeepRule(std::string_view bytes) {
  return DecodeWith<KeepRule>(
      bytes, [](KeepRule* rule, const wire::Field& field, int64_t value) {
        if (field.number == 1) rule->prefix = field.bytes;
        if (field.number == 2) rule->age = Duration(value);
        if (field.number == 3) rule->max_bytes = field.varint;
        return Status::Ok();
      });
}

std::string EncodeKeptPrefixes(const std::vector<KeptPrefix>& rules) {
  std::string bytes;
  for (const KeptPrefix& kept : rules) {
    std::string fields;
    wire::AppendBytes(&fields, 1, EncodeKeepRule(kept.rule));
    wire::AppendNonZero(&fields, 2, kept.oldest_revision.value());
    wire::AppendNonZero(&fields, 3, NanosOrZero(kept.oldest_time));
    wire::AppendNonZero(&fields, 4, static_cast<int64_t>(kept.bytes));
    wire::AppendNonZero(&fields, 5, static_cast<int64_t>(kept.versions));
    wire::AppendNonZero(&fields, 6, kept.cut_short ? 1 : 0);
    wire::AppendNonZero(&fields, 7, kept.lost ? 1 : 0);
    if (kept.counted) wire::AppendUint(&fields, 8, *kept.counted ? 1 : 2);
    wire::AppendBytes(&bytes, 1, fields);
  }
  return bytes;
}

StatusOr<std::vector<KeptPrefix>> DecodeKeptPrefixes(std::string_view bytes) {
  return DecodeWith<std::vector<KeptPrefix>>(
      bytes,
      [](auto* rules, const wire::Field& field, int64_t /*value*/) -> Status {
        if (field.number == 1) {
          ASSIGN_OR_RETURN(rules->emplace_back(),
                           DecodeKeptPrefix(field.bytes));
        }
        return Status::Ok();
      });
}

std::string EncodePurgeRequest(const PurgeRequest& request) {
  std::string bytes;
  wire::AppendNonEmpty(&bytes, 1, request.key);
  wire::AppendNonZero(&bytes, 2, request.prefix ? 1 : 0);
  for (const auto& key : request.keys) wire::AppendBytes(&bytes, 3, key);
  for (const auto& prefix : request.prefixes)
    wire::AppendBytes(&bytes, 4, prefix);
  return bytes;
}

StatusOr<PurgeRequest> DecodePurgeRequest(std::string_view bytes) {
  return DecodeWith<PurgeRequest>(
      bytes,
      [](PurgeRequest* request, const wire::Field& field, int64_t value) {
        if (field.number == 1) request->key = field.bytes;
        if (field.number == 2) request->prefix = value != 0;
        // One too many is enough for the refusal.
        auto& names = field.number == 3 ? request->keys : request->prefixes;
        if ((field.number == 3 || field.number == 4) &&
            names.size() <= kPurgeNamesMax)
          names.emplace_back(field.bytes);
        return Status::Ok();
      });
}

std::string EncodePurgeResult(const EraseResult& result) {
  const PurgeCounts& counts = result.purged;
  std::string bytes;
  wire::AppendNonZero(&bytes, 1, result.revision.value());
  wire::AppendNonZero(&bytes, 2, result.keeps_deleted_keys ? 1 : 0);
  wire::AppendNonZero(&bytes, 3, static_cast<int64_t>(counts.keys));
  wire::AppendNonZero(&bytes, 4, static_cast<int64_t>(counts.versions));
  for (const auto& name : counts.unmatched) wire::AppendBytes(&bytes, 5, name);
  wire::AppendNonZero(&bytes, 6, counts.exact ? 1 : 0);
  return bytes;
}

StatusOr<EraseResult> DecodePurgeResult(std::string_view bytes) {
  return DecodeWith<EraseResult>(
      bytes, [](EraseResult* result, const wire::Field& field, int64_t value) {
        PurgeCounts& counts = result->purged;
        if (field.number == 1) result->revision = Revision(value);
        if (field.number == 2) result->keeps_deleted_keys = value != 0;
        if (field.number == 3) counts.keys = field.varint;
        if (field.number == 4) counts.versions = field.varint;
        if (field.number == 5) counts.unmatched.emplace_back(field.bytes);
        if (field.number == 6) counts.exact = value != 0;
        return Status::Ok();
      });
}

std::string GapList::Encode() const {
  std::string bytes;
  for (const HistoryGap& gap : gaps) {
    std::string fields;
    wire::AppendNonEmpty(&fields, 1, gap.begin);
    wire::AppendNonEmpty(&fields, 2, gap.end);
    wire::AppendNonZero(&fields, 3, static_cast<int64_t>(gap.cause));
    wire::AppendNonEmpty(&fields, 4, gap.prefix);
    wire::AppendNonZero(&fields, 5, gap.oldest_revision.value());
    wire::AppendNonZero(&fields, 6, NanosOrZero(gap.oldest_time));
    wire::AppendBytes(&bytes, 1, fields);
  }
  wire::AppendNonZero(&bytes, 2, oldest.value());
  return bytes;
}

StatusOr<GapList> GapList::Decode(std::string_view bytes) {
  return DecodeWith<GapList>(
      bytes,
      [](GapList* list, const wire::Field& field, int64_t value) -> Status {
        if (field.number == 1) {
          ASSIGN_OR_RETURN(list->gaps.emplace_back(), DecodeGap(field.bytes));
        }
        if (field.number == 2) list->oldest = Revision(value);
        return Status::Ok();
      });
}

}  // namespace strata::rpc
