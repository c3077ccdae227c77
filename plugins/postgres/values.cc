#include "plugins/postgres/values.h"

namespace strata::postgres {
namespace {

constexpr uint64_t kByteaOid = 17;

void AppendBigEndian(uint64_t value, int bytes, std::string* out) {
  while (bytes-- > 0) out->push_back(static_cast<char>(value >> (8 * bytes)));
}

}  // namespace

std::string EncodeBigint(uint64_t value) {
  std::string out;
  AppendBigEndian(value, 8, &out);
  return out;
}

std::string EncodeByteaArray(std::span<const std::string_view> elements) {
  std::string out;
  AppendBigEndian(1, 4, &out);  // dimensions
  AppendBigEndian(0, 4, &out);  // no element is NULL
  AppendBigEndian(kByteaOid, 4, &out);
  AppendBigEndian(elements.size(), 4, &out);
  AppendBigEndian(1, 4, &out);  // the first subscript
  for (const std::string_view element : elements) {
    AppendBigEndian(element.size(), 4, &out);
    out += element;
  }
  return out;
}

bool Rows::changed_any() const {
  const std::string_view count = PQcmdTuples(result_.get());
  return !count.empty() && count != "0";
}

bool Rows::IsNull(int row, int column) const {
  return PQgetisnull(get(), row, column) != 0;
}

std::string_view Rows::Bytes(int row, int column) const {
  if (IsNull(row, column)) return {};
  return {PQgetvalue(get(), row, column),
          static_cast<size_t>(PQgetlength(get(), row, column))};
}

uint64_t Rows::Number(int row, int column) const {
  uint64_t value = 0;
  for (const char byte : Bytes(row, column)) {
    value = (value << 8) | static_cast<uint8_t>(byte);
  }
  return value;
}

}  // namespace strata::postgres
