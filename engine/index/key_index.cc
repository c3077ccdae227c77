#include "engine/index/key_index.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "base/check.h"
#include "base/format.h"
#include "engine/index/layer_merge.h"
#include "engine/index/merge_cursor.h"

namespace strata::engine {
namespace {

// NextMiscounted gives up after this many keys: a few leaves.
constexpr int kMiscountSearchKeys = 256;
// A search of the layers costs about as much as this many steps of a cursor.
constexpr uint64_t kStepsPerSearch = 6;
constexpr uint64_t kManySearches = 1000;

void WarmFilters(LayerSpan layers, const HashedKey& key) {
  for (const auto& layer : layers) layer->WarmFilter(key);
}

StatusOr<bool> FindIn(LayerSpan layers, const HashedKey& key, ChangeId at,
                      RecordBuffer* buffer, KeyRecord* record) {
  for (size_t i = layers.size(); i-- > 0;) {
    ASSIGN_OR_RETURN(const bool found, layers[i]->Find(key, buffer, record));
    if (!found) continue;
    if (record->newest.id <= at) return true;
    ASSIGN_OR_RETURN(const bool old_enough, record->Rewind(at));
    if (old_enough) return true;
  }
  return false;
}

// Sets those of `states` that are still empty, if the layer has their key.
// Where the keys are too far apart, it drops the remaining states.
Status FindByWalk(const Layer& layer, std::span<const std::string_view> keys,
                  std::vector<KeyState>* states) {
  std::unique_ptr<LayerCursor> cursor;
  bool valid = true;
  uint64_t steps = kStepsPerSearch;  // that may be taken
  for (size_t i = 0; valid && i < states->size(); ++i) {
    steps += kStepsPerSearch / 2;
    if ((*states)[i].id != ChangeId()) continue;
    if (cursor == nullptr) {
      cursor = layer.NewCursor(/*reverse=*/false);
      ASSIGN_OR_RETURN(valid, cursor->Seek(keys[i]));
    }
    int order = 1;
    while (valid && (order = cursor->record().key.compare(keys[i])) < 0) {
      if (steps-- == 0) {
        states->resize(i);
        return Status::Ok();
      }
      ASSIGN_OR_RETURN(valid, cursor->Next());
    }
    if (order == 0) (*states)[i] = cursor->record().newest;
  }
  return Status::Ok();
}

// Walks at least the keys that were created or deleted after `at`, in the
// layers that a read at `at` uses.
MergeCursor ToggledAfter(const KeyIndex& index, ChangeId at, bool reverse) {
  const Revision since = at == EndOf(at.main) ? at.main + 1 : at.main;
  return {index.LayersBetween(since, at.main), reverse,
          Recency::Toggled(since)};
}

// What the changes after `at` add to the layers' counts for the cursor's key.
StatusOr<int> Miscount(const MergeCursor& cursor, ChangeId at) {
  int added = 0;
  for (size_t i = 0; i < cursor.size(); ++i) {
    if (cursor[i].newest.id <= at) continue;
    KeyRecord then = cursor[i];
    ASSIGN_OR_RETURN(const bool old_enough, then.Rewind(at));
    added += int{cursor[i].live()} -
             int{old_enough ? then.live() : then.live_before};
  }
  return added;
}

}  // namespace

void KeyIndex::Reset(Layers runs, SweepState swept) {
  layers_ = std::move(runs);
  newest_ = layers_.empty() ? Revision() : layers_.back()->summary().last;
  changes_ = 0;
  split_layers_ = 0;
  swept_ = swept;
  empty_stretches_ = std::make_unique<EmptyStretches>();
  AddDelta();
}

void KeyIndex::Swap(KeyIndex* other) {
  std::swap(*this, *other);
  lent_.merge(other->lent_);
  generation_ = other->generation_ = generation_ + other->generation_;
}

// --- changes ---

void KeyIndex::BeginChange(ChangeId id) {
  if (id.sub == 0 &&
      (freeze_wanted_ || delta_->bytes() >= options_.delta_bytes)) {
    Freeze(id.main - 1);
  }
}

template <typename Complete>
[[gnu::flatten]] Status KeyIndex::Add(KeyRecord* change, const KeyState* known,
                                      const Complete& complete) {
  const HashedKey key(change->key);
  if (known == nullptr) WarmFilters(layers_, key);
  Delta::Place place = delta_->LocateToAdd(key.key);
  KeyState previous;
  if (place.newest() != nullptr) known = place.newest();
  if (known != nullptr) {
    previous = *known;
  } else {
    RecordBuffer buffer;
    KeyRecord record;
    ASSIGN_OR_RETURN(const bool found,
                     FindIn(LayerSpan(layers_).first(layers_.size() - 1), key,
                            EndOf(newest_), &buffer, &record));
    if (found) previous = record.newest;
  }
  if (previous.id >= change->newest.id) [[unlikely]] {
    return DataLossError(Format("the key table is out of order at revision {}",
                                change->newest.id.main));
  }
  change->live_before = !previous.tombstone();
  change->LimitValue(options_.value_bytes);
  if (const auto limit = options_.overwrite_bytes;
      limit && change->live_before && change->value.size() > *limit) {
    change->LimitValue(*limit);
    delta_->LackCopiesAbove(*limit);
  }
  if (!complete(previous)) return Status::Ok();
  if (!change->live_before) empty_stretches_->NotePut(key.key);
  delta_->Add(&place, *change, key.hash);
  newest_ = std::max(newest_, change->newest.id.main);
  ++changes_;
  return Status::Ok();
}

StatusOr<KeyState> KeyIndex::Put(std::string_view key, ChangeId id,
                                 std::string_view value, LeaseId lease,
                                 const Encode& encode, const KeyState* known) {
  BeginChange(id);
  KeyRecord change = {.key = key,
                      .newest = {.id = id},
                      .lease = lease,
                      .value = value,
                      .detail = RowDetail::kValue};
  KeyState& state = change.newest;
  RETURN_IF_ERROR(Add(&change, known, [&](const KeyState& previous) {
    state.create_revision =
        previous.tombstone() ? id.main : previous.create_revision;
    state.version = previous.version + 1;
    if (encode != nullptr) state.checksum = encode(state);
    return true;
  }));
  return state;
}

StatusOr<bool> KeyIndex::Delete(std::string_view key, ChangeId id,
                                const KeyState* known) {
  BeginChange(id);
  KeyRecord change = {.key = key, .newest = {.id = id}};
  RETURN_IF_ERROR(Add(&change, known, [](const KeyState& previous) {
    return !previous.tombstone();
  }));
  return change.live_before;
}

Status KeyIndex::Restore(KeyRecord row) {
  return Add(&row, nullptr, [](const KeyState& /*previous*/) { return true; });
}

bool KeyIndex::DeltaHas(std::string_view begin, std::string_view end) const {
  return delta_->RankOf(begin)->position <
         (end.empty() ? delta_->positions() : delta_->RankOf(end)->position);
}

Layers KeyIndex::Lend(std::string_view begin, std::string_view end) {
  if (DeltaHas(begin, end)) SplitDelta();
  Layers layers(layers_.begin(), layers_.end() - 1);
  for (std::shared_ptr<const Layer>& layer : layers) {
    const std::optional<uint64_t> id = layer->file_id();
    if (!id) continue;
    // This pointer counts only the borrowers.
    std::shared_ptr<const Layer> lent = lent_[*id].lock();
    if (lent.get() != layer.get()) {
      lent = {std::make_shared<std::shared_ptr<const Layer>>(layer),
              layer.get()};
      lent_[*id] = lent;
    }
    layer = std::move(lent);
  }
  return layers;
}

// The delta may stay above the revision's deletion while they share no key.
void KeyIndex::Delete(DeletedKeys::Pointer keys) {
  if (deletion_ == nullptr || deletion_->full() ||
      deletion_->summary().last != keys->first().main ||
      DeltaHas(keys->begin(), keys->end())) {
    if (delta_->positions() > 0) SplitDelta();
    auto layer = std::make_shared<DeletionLayer>();
    deletion_ = layer.get();
    layers_.insert(layers_.end() - 1, std::move(layer));
    ++split_layers_;
  }
  newest_ = keys->first().main;
  changes_ += keys->size();
  deletion_->Add(std::move(keys));
  ++generation_;
}

std::shared_ptr<const Layer> KeyIndex::SplitDelta() {
  AddDelta();
  ++split_layers_;
  return layers_[layers_.size() - 2];
}

void KeyIndex::EndSplit() {
  if (!is_split()) return;
  if (delta_->positions() > 0) AddDelta();
  split_layers_ = 0;
  deletion_ = nullptr;
}

// --- reads ---

LayerSpan KeyIndex::LayersUpTo(Revision at) const {
  size_t count = layers_.size();
  while (count > 0 && layers_[count - 1]->summary().first > at) --count;
  return LayerSpan(layers_).first(count);
}

LayerSpan KeyIndex::LayersBetween(Revision from, Revision at) const {
  LayerSpan layers = LayersUpTo(at);
  while (!layers.empty() && layers.front()->summary().last < from) {
    layers = layers.subspan(1);
  }
  return layers;
}

StatusOr<bool> KeyIndex::Find(std::string_view key, ChangeId at,
                              RecordBuffer* buffer, KeyRecord* record) const {
  const LayerSpan layers = LayersUpTo(at.main);
  const HashedKey hashed(key);
  WarmFilters(layers, hashed);
  return FindIn(layers, hashed, at, buffer, record);
}

StatusOr<KeyIndex::Found> KeyIndex::FindOrGuess(std::string_view key,
                                                Revision at,
                                                RecordBuffer* buffer,
                                                KeyRecord* record) const {
  const LayerSpan layers = LayersUpTo(at);
  const HashedKey hashed(key);
  for (const auto& layer : layers) {
    layer->WarmFilter(hashed);
    layer->WarmGuess(hashed);
  }
  for (size_t i = layers.size(); i-- > 0;) {
    ASSIGN_OR_RETURN(const bool guessed,
                     layers[i]->Guess(hashed, &record->newest));
    if (guessed && record->newest.id.main <= at) return Found::kGuess;
    ASSIGN_OR_RETURN(const bool found, FindIn(layers.subspan(i, 1), hashed,
                                              EndOf(at), buffer, record));
    if (found) return Found::kRecord;
  }
  return Found::kNothing;
}

Status KeyIndex::FindMany(
    std::span<const std::string_view> keys, Revision at,
    const std::function<void(size_t, const KeyRecord&)>& found) const {
  constexpr size_t kSettled = SIZE_MAX;
  CHECK_LE(keys.size(), Layer::kFindKeys);
  const LayerSpan layers = LayersUpTo(at);
  // The keys that no layer has settled yet, and their numbers.
  std::array<HashedKey, Layer::kFindKeys> open;
  std::array<size_t, Layer::kFindKeys> numbers;
  size_t count = 0;
  for (; count < keys.size(); ++count) {
    open[count] = HashedKey(keys[count]);
    numbers[count] = count;
    WarmFilters(layers, open[count]);
  }
  const auto settle = [&](size_t i, KeyRecord* record) -> Status {
    if (record->newest.id.main > at) {
      ASSIGN_OR_RETURN(const bool old_enough, record->Rewind(EndOf(at)));
      if (!old_enough) return Status::Ok();
    }
    const size_t number = std::exchange(numbers[i], kSettled);
    if (record->live()) found(number, *record);
    return Status::Ok();
  };
  for (const auto& layer : layers | std::views::reverse) {
    RETURN_IF_ERROR(layer->FindMany({open.data(), count}, std::cref(settle)));
    for (size_t i = 0, end = std::exchange(count, 0); i < end; ++i) {
      if (numbers[i] == kSettled) continue;
      open[count] = open[i];
      numbers[count++] = numbers[i];
    }
  }
  return Status::Ok();
}

StatusOr<std::optional<KeyState>> KeyIndex::Get(std::string_view key,
                                                Revision at) const {
  RecordBuffer buffer;
  KeyRecord record;
  ASSIGN_OR_RETURN(const bool found, Find(key, EndOf(at), &buffer, &record));
  return found && record.live() ? std::optional(record.newest) : std::nullopt;
}

Status KeyIndex::FindAdjacent(std::span<const std::string_view> keys,
                              std::vector<KeyState>* states) const {
  const auto ascending = static_cast<size_t>(
      std::ranges::adjacent_find(keys, std::greater_equal()) - keys.begin());
  if (ascending < keys.size() / 2) return Status::Ok();
  states->assign(ascending, KeyState());
  for (const auto& layer : layers_ | std::views::reverse) {
    RETURN_IF_ERROR(FindByWalk(*layer, keys, states));
  }
  return Status::Ok();
}

void KeyIndex::Warm(std::span<const std::string_view> keys,
                    bool from_disk) const {
  CHECK_LE(keys.size(), Layer::kWarmKeys);
  std::array<HashedKey, Layer::kWarmKeys> hashed;
  size_t count = 0;
  for (const std::string_view key : keys) {
    hashed[count] = HashedKey(key);
    WarmFilters(layers_, hashed[count++]);
  }
  if (!from_disk) delta_->WarmPlaces(keys);
  for (size_t i = layers_.size(); i-- > 0;) {
    count = layers_[i]->Warm(std::span(hashed).first(count), from_disk);
  }
}

uint64_t KeyIndex::live() const { return Total(layers_).live; }

StatusOr<int64_t> KeyIndex::LiveBefore(std::string_view key,
                                       Revision at) const {
  int64_t live = 0;
  for (const auto& layer : LayersUpTo(at)) {
    ASSIGN_OR_RETURN(const Layer::Rank rank, layer->RankOf(key));
    live += rank.live;
  }
  return live;
}

StatusOr<uint64_t> KeyIndex::CountLive(const KeyRange& range) const {
  if (range.single()) {
    ASSIGN_OR_RETURN(const auto state, Get(range.key, newest_));
    return uint64_t{state.has_value()};
  }
  ASSIGN_OR_RETURN(const int64_t before, LiveBefore(range.key, newest_));
  if (range.open_ended()) return live() - static_cast<uint64_t>(before);
  ASSIGN_OR_RETURN(const int64_t end, LiveBefore(range.end, newest_));
  return static_cast<uint64_t>(std::max<int64_t>(0, end - before));
}

StatusOr<bool> KeyIndex::CountSome(const KeyRange& range, ChangeId at,
                                   size_t* work, std::string* resume,
                                   uint64_t* count) const {
  if (range.single()) {
    RecordBuffer buffer;
    KeyRecord record;
    ASSIGN_OR_RETURN(const bool found, Find(range.key, at, &buffer, &record));
    *count += found && record.live() ? 1 : 0;
    return true;
  }
  if (!range.Contains(*resume)) return true;
  MergeCursor toggled = ToggledAfter(*this, at, /*reverse=*/false);
  RETURN_IF_ERROR(toggled.Seek(*resume));
  const auto more = [&] {
    return toggled.Valid() && range.Contains(toggled.key());
  };
  int64_t miscounted = 0;
  size_t keys = 0;
  for (; keys < *work && more(); ++keys) {
    ASSIGN_OR_RETURN(const int added, Miscount(toggled, at));
    miscounted += added;
    RETURN_IF_ERROR(toggled.Next());
  }
  ASSIGN_OR_RETURN(const int64_t before, LiveBefore(*resume, at.main));
  const bool done = !more();
  int64_t end = Total(LayersUpTo(at.main)).live;
  if (!done || !range.open_ended()) {
    ASSIGN_OR_RETURN(end,
                     LiveBefore(done ? range.end : toggled.key(), at.main));
  }
  *count += static_cast<uint64_t>(end - before - miscounted);
  *work -= keys;
  if (!done) *resume = toggled.key();
  return done;
}

StatusOr<std::optional<std::string>> KeyIndex::NextMiscounted(
    std::string_view from, bool reverse, ChangeId at) const {
  MergeCursor toggled = ToggledAfter(*this, at, reverse);
  RETURN_IF_ERROR(toggled.Seek(from));
  for (int keys = 0; toggled.Valid(); ++keys) {
    ASSIGN_OR_RETURN(const int added, Miscount(toggled, at));
    if (added != 0 || keys == kMiscountSearchKeys) {
      return std::optional<std::string>(toggled.key());
    }
    RETURN_IF_ERROR(toggled.Next());
  }
  return std::optional<std::string>();
}

// --- compaction ---

// A key has something to erase only if it has changed since the last sweep, so
// the older layers are searched but not walked, unless many of their keys have.
StatusOr<bool> KeyIndex::ListRemoved(
    Revision at, size_t max_keys, std::string* resume,
    std::vector<RemovedChange>* removed) const {
  const Revision from = swept_.revision;
  if (at <= from) return true;
  const LayerSpan layers = LayersUpTo(at);
  size_t old = 0;
  while (old < layers.size() && layers[old]->summary().last < from) ++old;
  const uint64_t searches = Total(layers.subspan(old)).shadowing;
  if (searches >= kManySearches &&
      Total(layers.first(old)).keys <= kStepsPerSearch * searches) {
    old = 0;
  }
  MergeCursor cursor(layers.subspan(old), /*reverse=*/false);
  RETURN_IF_ERROR(cursor.Seek(*resume));
  std::vector<KeyState> changes;
  for (size_t keys = 0; cursor.Valid() && keys < max_keys; ++keys) {
    RETURN_IF_ERROR(cursor.Changes(from, at, &changes));
    if (!changes.empty() && changes.front().id.main > from &&
        cursor[cursor.size() - 1].live_before) {
      RecordBuffer buffer;
      KeyRecord below;
      ASSIGN_OR_RETURN(const bool found,
                       FindIn(layers.first(old), HashedKey(cursor.key()),
                              EndOf(from), &buffer, &below));
      if (found) changes.insert(changes.begin(), below.newest);
    }
    for (const KeyState& change : changes) {
      const bool erased_before = change.tombstone() && change.id.main < from;
      const bool stays = &change == &changes.back() &&
                         (!change.tombstone() || change.id.main == at);
      if (erased_before || stays) continue;
      removed->push_back({change.id.main, change.id.sub, change.tombstone()});
    }
    RETURN_IF_ERROR(cursor.Next());
  }
  if (cursor.Valid()) *resume = cursor.key();
  return !cursor.Valid();
}

void KeyIndex::MarkSwept(Revision at, uint64_t count) {
  swept_ = {std::max(swept_.revision, at), swept_.garbage + count};
}

// --- layers ---

void KeyIndex::AddDelta() {
  auto delta = std::make_shared<Delta>();
  delta_ = delta.get();
  layers_.push_back(std::move(delta));
  deletion_ = nullptr;
  freeze_wanted_ = false;
  ++generation_;
}

void KeyIndex::Freeze(Revision complete) {
  freeze_wanted_ = true;
  if (newest_ > complete || is_split()) return;
  delta_->EndAt(complete);
  AddDelta();
}

void KeyIndex::Replace(LayerSpan inputs, std::shared_ptr<const Layer> merged,
                       const SweepState& swept) {
  const auto first =
      std::search(layers_.begin(), layers_.end(), inputs.begin(), inputs.end());
  CHECK(first != layers_.end());
  // A merge down to the lowest layer also corrects the estimate.
  const uint64_t dropped =
      first == layers_.begin()
          ? swept.garbage
          : Total(inputs).changes - merged->summary().changes;
  swept_.garbage -= std::min(swept_.garbage, dropped);
  *first = std::move(merged);
  layers_.erase(first + 1, first + std::ssize(inputs));
  ++generation_;
}

void KeyIndex::AddRun(std::shared_ptr<const Layer> run, bool joins) {
  CHECK_EQ(delta_->summary().changes, 0u);
  empty_stretches_->Clear();
  newest_ = run->summary().last;
  changes_ += run->summary().changes;
  if (joins) {
    changes_ -= frozen().back()->summary().changes;
    layers_.end()[-2] = std::move(run);
  } else {
    layers_.insert(layers_.end() - 1, std::move(run));
  }
  ++generation_;
}

uint64_t KeyIndex::file_bytes() const {
  uint64_t bytes = 0;
  for (const auto& layer : layers_)
    bytes += layer->file_id() ? layer->bytes() : 0;
  return bytes;
}

std::vector<uint64_t> KeyIndex::LentFiles() {
  std::erase_if(lent_, [](const auto& lent) { return lent.second.expired(); });
  return std::ranges::to<std::vector>(std::views::keys(lent_));
}

Status KeyIndex::damage() const {
  for (const auto& layer : layers_) RETURN_IF_ERROR(layer->damage());
  return Status::Ok();
}

void KeyIndex::Check() const {
  MergeCursor cursor(layers_, /*reverse=*/false);
  CHECK_OK(cursor.Seek({}));
  int64_t counted = 0;
  for (std::optional<std::string> previous; cursor.Valid();) {
    CHECK(!previous || *previous < cursor.key());
    previous = cursor.key();
    for (size_t i = 0; i < cursor.size(); ++i) {
      const bool lowest = i + 1 == cursor.size();
      CHECK(cursor[i].live_before == (!lowest && cursor[i + 1].live()));
      CHECK(lowest || cursor[i + 1].newest.id < cursor[i].Change(0)->id);
    }
    CHECK_EQ(LiveBefore(cursor.key(), newest_).value(), counted);
    CHECK(Get(cursor.key(), newest_)->has_value() == cursor[0].live());
    counted += cursor[0].live() ? 1 : 0;
    CHECK_OK(cursor.Next());
  }
  CHECK_EQ(counted, Total(layers_).live);
}

}  // namespace strata::engine
