#include "bench/cluster/watch_audit.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "base/format.h"
#include "base/text.h"
#include "rpc/channel/codec.h"

namespace strata::bench {
namespace {

constexpr size_t kVerifiedRows = 1 << 15;

}  // namespace

void WatchAudit::Tally::Add(std::string_view key, int64_t at, uint64_t stamp) {
  ++count;
  checksum += Scatter(
      Scatter(Scatter(crc32c::Value(key)) + static_cast<uint64_t>(at)) + stamp);
  revision = std::max(revision, at);
}

WatchAudit::WatchAudit(Options options)
    : options_(std::move(options)), verified_(kVerifiedRows) {}

void WatchAudit::Watch(Pacer* pacer, int64_t revision) {
  Tally* const seen = &watches_.emplace_back();
  pacer->caller()->Subscribe(
      kWatchMethod,
      EncodeWatch(options_.prefix, revision, /*previous_values=*/true),
      [this, pacer, seen](const Status& status, std::string_view response) {
        if (!status.ok()) return pacer->Fail(status.WithContext("watch"));
        last_event_ = Clock::now();
        pacer->Fail(WatchCancellation(response));
        pacer->Fail(
            ForEachField(response, kEventsField, [&](std::string_view event) {
              return TakeEvent(pacer, event, seen);
            }));
      });
}

void WatchAudit::Deleting(const std::string& key, Clock::time_point due) {
  if (watches_.empty()) return;
  deletes_[key] = {.due = due, .watches = watches_.size()};
}

void WatchAudit::Acknowledged(std::string_view key, int64_t revision,
                              uint64_t stamp) {
  acknowledged_.Add(key, revision, stamp);
}

Status WatchAudit::TakeEvent(Pacer* pacer, std::string_view event,
                             Tally* seen) {
  const Row row = DecodeRow(client::BytesIn(event, 2));
  const bool deleted = client::NumberIn(event, 1) != 0;
  if (row.mod_revision <= seen->revision) {
    return DataLossError(Format("a watch delivered {} after revision {}",
                                Describe(row), seen->revision));
  }
  if (deleted || row.version > 1) {
    RETURN_IF_ERROR(VerifyPrevious(row, client::BytesIn(event, 3)));
  }
  if (deleted && options_.keys_expire) return Status::Ok();
  seen->Add(row.key, row.mod_revision, row.stamp());
  if (deleted) {
    RecordDeleteLag(pacer, row.key);
    return Status::Ok();
  }
  RETURN_IF_ERROR(VerifyValue(row));
  pacer->Record(options_.lag_series, Clock::time_point(Duration(row.stamp())),
                last_event_);
  return Status::Ok();
}

void WatchAudit::RecordDeleteLag(Pacer* pacer, std::string_view key) {
  const auto found = deletes_.find(key);
  if (found == deletes_.end()) return;  // Verify reports it
  pacer->Record(options_.lag_series, found->second.due, last_event_);
  if (--found->second.watches == 0) deletes_.erase(found);
}

Status WatchAudit::VerifyPrevious(const Row& row, std::string_view previous) {
  if (previous.empty() && row.mod_revision <= compacted_) return Status::Ok();
  const Row before = DecodeRow(previous);
  if (before.key != row.key ||
      (row.version != 0 && before.version != row.version - 1)) {
    return DataLossError(Format(
        "a watch delivered {} without its previous value", Describe(row)));
  }
  return VerifyValue(before);
}

// Every watch gets a row twice, and generating it each time would take cores
// from the servers.
Status WatchAudit::VerifyValue(const Row& row) {
  const uint32_t crc = crc32c::Extend(crc32c::Value(row.key), row.value);
  VerifiedRow& known =
      verified_[static_cast<uint64_t>(row.mod_revision) % kVerifiedRows];
  if (known.revision == row.mod_revision && known.crc == crc)
    return Status::Ok();
  RETURN_IF_ERROR(
      VerifyRow(row, options_.value_bytes, Content::kPod).WithContext("watch"));
  known = {.revision = row.mod_revision, .crc = crc};
  return Status::Ok();
}

bool WatchAudit::CaughtUp() const {
  return std::ranges::all_of(watches_, [this](const Tally& seen) {
    return seen.revision >= acknowledged_.revision;
  });
}

Status WatchAudit::Verify() const {
  for (const Tally& seen : watches_) {
    const std::string watch = Format("a watch of {}", Quoted(options_.prefix));
    if (seen.count != acknowledged_.count) {
      return DataLossError(Format("{} delivered {} events for {} writes", watch,
                                  seen.count, acknowledged_.count));
    }
    if (seen.checksum != acknowledged_.checksum) {
      return DataLossError(
          Format("{} delivered other events than were written", watch));
    }
  }
  return Status::Ok();
}

}  // namespace strata::bench
