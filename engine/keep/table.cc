#include "engine/keep/table.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>

namespace strata::engine::keep {
namespace {

template <typename Record>
StatusOr<std::vector<Record>> ReadRecords(const View& view, char kind) {
  std::vector<Record> records;
  RETURN_IF_ERROR(
      ForEachRow(view, {&kind, 1}, [&](auto key, auto value) -> StatusOr<bool> {
        ASSIGN_OR_RETURN(records.emplace_back(), DecodeRow<Record>(key, value));
        return true;
      }));
  return records;
}

}  // namespace

std::string RowKeyOf(char kind, std::string_view key) {
  std::string row(1, kind);
  for (const char byte : HeadOf(key)) {
    row += byte;
    if (byte == '\0') row += '\xff';
  }
  row += '\0';
  if (HeadOf(key).size() == key.size()) return row + '\1';
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash = {};
  SHA256(reinterpret_cast<const unsigned char*>(key.data()), key.size(),
         hash.data());
  return row + '\2' + std::string(hash.begin(), hash.end());
}

std::string SweepRowKey(uint64_t id) {
  std::string row(1, kSweepRow);
  AppendBig64(&row, id);
  return row;
}

void Progress::AddUsage(const Usage& more) {
  auto at = std::ranges::find(usage, more.owner, &Usage::owner);
  if (at == usage.end()) at = usage.insert(at, {.owner = more.owner});
  at->bytes += more.bytes;
  at->versions += more.versions;
  if (at->versions <= 0) usage.erase(at);
}

Usage Progress::UsageOf(uint64_t owner) const {
  const auto at = std::ranges::find(usage, owner, &Usage::owner);
  if (at == usage.end()) return {.owner = owner};
  const double share =
      static_cast<double>(at->versions) / static_cast<double>(Total().versions);
  return {owner,
          at->bytes +
              static_cast<int64_t>(share * static_cast<double>(other_bytes)),
          at->versions};
}

Usage Progress::Total() const {
  Usage total = {.bytes = other_bytes};
  for (const Usage& one : usage) {
    total.bytes += one.bytes;
    total.versions += one.versions;
  }
  return total;
}

StatusOr<std::optional<Plan>> ReadPlan(const View& view) {
  ASSIGN_OR_RETURN(auto policy, ReadRecords<Policy>(view, kPolicyRow));
  if (policy.empty()) return std::optional<Plan>();
  ASSIGN_OR_RETURN(auto sweeps, ReadRecords<Sweep>(view, kSweepRow));
  return std::optional(Plan{std::move(policy.front()), std::move(sweeps)});
}

StatusOr<Progress> ReadProgress(const View& view) {
  ASSIGN_OR_RETURN(const auto stored,
                   ReadRecords<Progress>(view, kProgressRow));
  return stored.empty() ? Progress() : stored.front();
}

Status ForEachRow(const View& view, std::string_view from,
                  const VisitRow& visit) {
  const char kind = from.front();
  const auto row = view.NewIterator(Table::kKept);
  for (row->Seek(from); row->Valid() && row->key().starts_with(kind);
       row->Next()) {
    ASSIGN_OR_RETURN(const bool more, visit(row->key(), row->value()));
    if (!more) break;
  }
  return row->status();
}

}  // namespace strata::engine::keep
