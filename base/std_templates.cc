// The one copy of std::string's members, and of the core of std::format. The
// precompiled headers tell every other unit not to compile its own
// (tools/build/precompiled.bzl). Nothing here formats wide characters.
#include <format>
#include <string>

template class std::basic_string<char>;

#if _GLIBCXX_RELEASE == 16
// NOLINTNEXTLINE(bugprone-std-namespace-modification): it adds no name
namespace std::__format {
template _Sink_iter<char> __do_vformat_to<char, 1>(_Sink_iter<char>,
                                                   string_view,
                                                   format_context&);
}
#endif
