#include "engine/history/table.h"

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
  constexpr size_t kUsualRest = 24;  // with what callers add
  std::string_view head = HeadOf(key);
  std::string row;
  row.reserve(head.size() + kUsualRest);
  row += kind;
  for (size_t zero = 0; (zero = head.find('\0')) != std::string_view::npos;
       head.remove_prefix(zero + 1)) {
    row.append(head, 0, zero + 1) += '\xff';
  }
  row.append(head) += '\0';
  if (HeadOf(key).size() == key.size()) return std::move(row) + '\1';
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash = {};
  SHA256(reinterpret_cast<const unsigned char*>(key.data()), key.size(),
         hash.data());
  return row + '\2' + std::string(hash.begin(), hash.end());
}

std::string HeadOfName(std::string_view name) {
  std::string head;
  for (;;) {
    const size_t zero = std::min(name.find('\0'), name.size());
    head.append(name, 0, zero);
    if (zero + 1 >= name.size() || name[zero + 1] != '\xff') return head;
    head += '\0';
    name.remove_prefix(zero + 2);
  }
}

std::string SweepRowKey(uint64_t id) {
  std::string row(1, kSweepRow);
  AppendBig64(&row, id);
  return row;
}

StatusOr<std::optional<Plan>> ReadPlan(const View& view) {
  ASSIGN_OR_RETURN(auto policy, ReadRecords<Policy>(view, kPolicyRow));
  if (policy.empty()) return std::optional<Plan>();
  ASSIGN_OR_RETURN(auto sweeps, ReadRecords<Sweep>(view, kSweepRow));
  return std::optional(Plan{std::move(policy.front()), std::move(sweeps)});
}

Status ForEachRow(const View& view, std::string_view from,
                  const VisitRow& visit) {
  const auto row = view.NewIterator(Table::kKept);
  const char kind = from.front();
  for (row->Seek(from); row->Valid() && row->key().starts_with(kind);
       row->Next()) {
    ASSIGN_OR_RETURN(const bool more, visit(row->key(), row->value()));
    if (!more) break;
  }
  return row->status();
}

}  // namespace strata::engine::keep
