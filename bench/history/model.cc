#include "bench/history/model.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "bench/engines/suite_data.h"

namespace strata::bench {
namespace {

constexpr size_t kHexDigitsOfNumber = 16;

void FillWithHex(uint64_t number, std::span<char> digits) {
  for (char& digit : digits) {
    digit = "0123456789abcdef"[number % 16];
    number /= 16;
  }
}

}  // namespace

std::string FolderName(uint64_t number) {
  const std::string digits = std::to_string(100 + number % kHistoryFolders);
  return std::string(kHistoryRoot).append(digits, 1).append("/");
}

std::string AuthorName(uint64_t number) {
  return std::string("user-").append(
      std::to_string(100 + number % kHistoryAuthors));
}

HistoryModel::HistoryModel(HistoryShape shape, uint64_t seed)
    : shape_(std::move(shape)), random_(seed), log_(kFirstChange) {
  if (shape_.records == nullptr) {
    const uint64_t records = shape_.short_lived ? shape_.changes : shape_.keys;
    pool_ = MakeValuePool(
        std::min<uint64_t>(records + 1, 200'000) * shape_.value_bytes,
        std::nullopt, seed);
  }
  uint64_t oldest = 0;
  for (uint64_t i = 0; i < shape_.changes; ++i) {
    if (keys_.size() - oldest < shape_.keys) {
      CreateKey();
    } else if (shape_.short_lived) {
      Append(oldest++, /*deleted=*/true);
    } else {
      const uint64_t key = random_.Below(keys_.size());
      Append(key, keys_[key].alive && random_.OneIn(20));
    }
  }
}

void HistoryModel::CreateKey() {
  const uint64_t number = keys_.size();
  if (shape_.records != nullptr) {
    // An even sample, whose keys keep their order.
    const auto& all = shape_.records->all;
    const DataRecord& record = all[number * all.size() / shape_.keys];
    keys_.push_back(
        {FolderName(number * kHistoryFolders / shape_.keys) + record.key,
         record.value});
  } else {
    std::string name(kHexDigitsOfNumber, '0');
    FillWithHex(random_.Next(), name);
    const uint64_t bytes = shape_.value_bytes;
    const uint64_t offset = number * bytes % (pool_.size() - bytes);
    const uint64_t folder = shape_.short_lived ? random_.Next() : number;
    keys_.push_back({FolderName(folder) + "items/" + name,
                     std::string_view(pool_).substr(offset, bytes)});
  }
  Append(number, /*deleted=*/false);
}

void HistoryModel::Append(uint64_t key, bool deleted) {
  const int64_t revision = std::ssize(log_);
  const auto add = [&](ChangeQuery::Index index, const std::string& name) {
    const auto entry = indexes_[index].try_emplace(name).first;
    entry->second.push_back(revision);
    return std::string_view(entry->first);
  };
  const uint64_t period = std::max<uint64_t>(2, shape_.changes / kRareChanges);
  const bool rare = (revision - kFirstChange) % period == 0;
  const std::string author =
      rare ? std::string(kRareAuthor) : AuthorName(random_.Next());
  add(ChangeQuery::kKey, keys_[key].name);
  add(ChangeQuery::kFolder, keys_[key].name.substr(0, kFolderBytes));
  log_.push_back({.key = key,
                  .author = add(ChangeQuery::kAuthor, author),
                  .deleted = deleted,
                  .edit = random_.Next(),
                  .ended = log_.back().ended + (keys_[key].alive ? 1 : 0)});
  keys_[key].alive = !deleted;
}

KeyVersion HistoryModel::ChangeAt(int64_t revision) {
  const Entry& entry = log_[revision];
  const Key& key = keys_[entry.key];
  value_ = entry.deleted ? "" : key.record;
  const size_t digits = std::min(kHexDigitsOfNumber, value_.size());
  FillWithHex(entry.edit, {&value_[(value_.size() - digits) / 2], digits});
  return {key.name, value_, entry.author, revision, entry.micros};
}

std::string_view HistoryModel::PickKey(int64_t at, Random* random) const {
  const uint64_t oldest = shape_.short_lived ? EndedVersions(at) : 0;
  return keys_[(oldest + random->Below(shape_.keys)) % keys_.size()].name;
}

std::string_view HistoryModel::ValueAt(const Revisions& changes, int64_t at) {
  const auto later = std::ranges::upper_bound(changes, at);
  return later == changes.begin() ? "" : ChangeAt(*std::prev(later)).value;
}

Status HistoryModel::Get(std::string_view key, int64_t at,
                         const RowSink& sink) {
  const std::string_view value = ValueAt(Lookup(ChangeQuery::kKey, key), at);
  if (!value.empty()) sink(key, value, {});
  return Status::Ok();
}

Status HistoryModel::GetAtTime(std::string_view key, int64_t micros,
                               const RowSink& sink) {
  const auto later = std::ranges::upper_bound(log_, micros, {}, &Entry::micros);
  return Get(key, later - log_.begin() - 1, sink);
}

Status HistoryModel::Changes(const ChangeQuery& query, const RowSink& sink) {
  const Revisions& all = Lookup(query.index, query.name);
  auto at = std::ranges::upper_bound(all, query.until);
  for (int64_t left = query.limit; left > 0 && at != all.begin(); --left) {
    const KeyVersion change = ChangeAt(*--at);
    sink(change.key, change.value, change.author);
  }
  return Status::Ok();
}

Status HistoryModel::Scan(const ScanQuery& query, const RowSink& sink) {
  const auto& keys = indexes_[ChangeQuery::kKey];
  auto low = keys.lower_bound(std::string(query.prefix));
  auto high = keys.lower_bound(query.End());
  for (int64_t left = query.limit; left > 0 && low != high;) {
    const auto& [key, changes] = query.reverse ? *--high : *low++;
    const std::string_view value = ValueAt(changes, query.at);
    if (value.empty()) continue;
    sink(key, value, {});
    --left;
  }
  return Status::Ok();
}

Status HistoryModel::Diff(int64_t from, int64_t to, const RowSink& sink) {
  std::set<std::string_view> keys;
  for (int64_t at = from + 1; at <= to; ++at)
    keys.insert(keys_[log_[at].key].name);
  for (const std::string_view key : keys) {
    const Revisions& changes = Lookup(ChangeQuery::kKey, key);
    const std::string before(ValueAt(changes, from));
    const std::string_view after = ValueAt(changes, to);
    if (before == after) continue;
    sink(key, before, {});
    sink(key, after, {});
  }
  return Status::Ok();
}

}  // namespace strata::bench
