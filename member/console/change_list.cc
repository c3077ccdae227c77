#include "member/console/change_list.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "engine/store/past_reader.h"
#include "member/console/key_change.h"
#include "readable/object_change.h"

namespace strata::console {
namespace {

constexpr size_t kStepChanges = 100;
constexpr size_t kStepValueBytes = 512 << 10;
constexpr int64_t kStepReads = 32;  // beyond one for each part
constexpr int64_t kFirstWindow = 256;

// A store reads its changes only forwards. So a step searches a window of
// revisions, keeps its newest changes, and then reads their values.
class ChangeListStep {
 public:
  ChangeListStep(const engine::Store& store, ChangeListRequest request)
      : store_(store), request_(std::move(request)) {}

  StatusOr<Json> Run() {
    const Revision floor = SplitKeys();
    if (request_.until > floor) RETURN_IF_ERROR(Advance(floor));
    Json json = {{"changes", std::move(changes_)},
                 {"folded", folded_},
                 {"gaps", std::move(gaps_)}};
    if (request_.until <= floor) return json;
    json["next"] = {{"since", std::to_string(request_.since.value())},
                    {"until", std::to_string(request_.until.value())},
                    {"from", EncodeBase64(request_.from)},
                    {"window", std::to_string(request_.window)}};
    return json;
  }

 private:
  // Keys whose changes can be read after `floor`.
  struct Part {
    engine::keep::KeySpan keys;
    Revision floor;
  };
  struct Place {
    bool operator<(const Place& other) const {
      return revision != other.revision ? revision > other.revision
                                        : key < other.key;
    }

    Revision revision;
    std::string key;
  };

  // Returns the lowest floor.
  Revision SplitKeys() {
    const auto pinned = store_.Pin();
    const engine::PastReader past(*pinned);
    Revision lowest = request_.until;
    for (const auto& keys : past.kept().policy().Split(
             engine::keep::KeySpan::Of({request_.key, request_.end}))) {
      HistoryGap gap = past.kept().GapOf(keys.begin);
      gap.begin = keys.begin;
      gap.end = keys.end;
      if (gap.oldest_revision > request_.since)
        gaps_.push_back(DescribeGap(gap));
      parts_.push_back({keys, std::max(gap.oldest_revision, request_.since)});
      lowest = std::min(lowest, parts_.back().floor);
    }
    return lowest;
  }

  // Moves the request's position back, or else narrows its window.
  Status Advance(Revision floor) {
    request_.window = std::min(request_.window, request_.until - floor);
    Place next = {request_.until - request_.window, ""};
    ASSIGN_OR_RETURN(const bool complete, Search(next.revision));
    if (!complete) {
      request_.window = (request_.window + 3) / 4;
      return Status::Ok();
    }
    for (auto& [place, change] : found_) {
      if (changes_.size() + folded_ == kStepChanges ||
          bytes_ > kStepValueBytes) {
        next = place;
        break;
      }
      RETURN_IF_ERROR(Add(place, std::move(change)));
    }
    request_.window = 2 * (request_.until - next.revision) + 1;
    request_.until = next.revision;
    request_.from = std::move(next.key);
    return Status::Ok();
  }

  // False if the window has too many changes.
  StatusOr<bool> Search(Revision after) {
    const engine::TakeChange take = [this](const engine::PastChange& change) {
      Consider(change);
      return true;
    };
    int64_t reads_left = kStepReads + std::ssize(parts_);
    for (const auto& [keys, floor] : parts_) {
      const std::string end =
          keys.end.empty() ? std::string(1, '\0') : keys.end;
      engine::PastChanges changes({keys.begin, end}, /*prev_kv=*/false,
                                  {.after = std::max(after, floor)});
      while (changes.position().after < request_.until) {
        if (--reads_left < 0 && request_.window > 1) return false;
        RETURN_IF_ERROR(changes.ReadSome(store_, request_.until, take));
      }
    }
    return true;
  }

  void Consider(const engine::PastChange& change) {
    const KeyValue& kv = change.kv;
    if (kv.mod_revision == request_.until && kv.key < request_.from) return;
    if (request_.objects && !request_.objects->Contains(kv.key)) return;
    found_[{kv.mod_revision, std::string(kv.key)}] = DescribeChange(change);
    // The extra one is the next step's position.
    if (found_.size() > kStepChanges + 1) found_.erase(std::prev(found_.end()));
  }

  Status Add(const Place& place, Json change) {
    ASSIGN_OR_RETURN(const ChangedValues values,
                     ChangedValues::Read(store_, place.key, place.revision));
    bytes_ += place.key.size() + (values.before ? values.before->size() : 0) +
              (values.after ? values.after->size() : 0);
    if (request_.objects && !request_.show_status &&
        (request_.objects->IsIncidentalEvent(place.key) ||
         readable::CompareObjects(values.before, values.after).status_only)) {
      ++folded_;
      return Status::Ok();
    }
    change["key"] = EncodeBase64(place.key);
    change.update(values.Describe(request_.reveal));
    changes_.push_back(std::move(change));
    return Status::Ok();
  }

  const engine::Store& store_;
  ChangeListRequest request_;
  std::vector<Part> parts_;
  std::map<Place, Json> found_;

  Json changes_ = Json::array();
  Json gaps_ = Json::array();
  size_t folded_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

StatusOr<Json> ListChanges(const engine::Store& store,
                           ChangeListRequest request) {
  if (request.since > request.until)
    return InvalidArgumentError("the time span ends before it begins");
  request.since = std::max(request.since, Revision(1));
  request.until = std::min(request.until, store.revision());
  if (request.window <= 0) request.window = kFirstWindow;
  return ChangeListStep(store, std::move(request)).Run();
}

}  // namespace strata::console
