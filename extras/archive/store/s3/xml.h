#pragma once

#include <optional>
#include <string>
#include <string_view>

// As much XML as S3's responses use: no element contains one of the same name,
// and there are no namespace prefixes, comments or CDATA sections.
namespace strata::archive::s3 {

// Returns the content of the first element `name` at any depth, and advances
// `xml` beyond it. Returns nothing if there is none, or it is not closed.
std::optional<std::string_view> TakeElement(std::string_view* xml,
                                            std::string_view name);

// The text of that element, with character references decoded; empty if there
// is none.
std::string ElementText(std::string_view xml, std::string_view name);

}  // namespace strata::archive::s3
