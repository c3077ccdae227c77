// The one copy of std::string's members. The precompiled headers tell every
// other unit not to compile its own (tools/build/precompiled.bzl).
#include <string>

template class std::basic_string<char>;
