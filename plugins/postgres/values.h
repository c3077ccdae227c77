#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "plugins/postgres/libpq_api.h"

// Parameters and results in PostgreSQL's binary format.
namespace strata::postgres {

std::string EncodeBigint(uint64_t value);
std::string EncodeByteaArray(std::span<const std::string_view> elements);

// The result of a statement. A cell that does not exist reads as NULL.
class Rows {
 public:
  explicit Rows(PGresult* result = nullptr) : result_(result, PQclear) {}

  const PGresult* get() const { return result_.get(); }
  int size() const { return PQntuples(get()); }
  // Whether an INSERT, UPDATE or DELETE affected any row.
  bool changed_any() const;

  bool IsNull(int row, int column) const;
  // Empty for NULL. Valid as long as this object.
  std::string_view Bytes(int row, int column) const;
  // A boolean, a timestamp or a non-negative integer; 0 for NULL.
  uint64_t Number(int row, int column) const;

 private:
  std::unique_ptr<PGresult, decltype(&PQclear)> result_;
};

}  // namespace strata::postgres
