#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "base/logger.h"

namespace strata {

// The message, followed by " name=value" for each field. Strings are quoted.
std::string FormatLogLine(std::string_view message,
                          std::initializer_list<LogField> fields);

// For the warnings that must not go unnoticed, such as a failing backup's.
// Returns `logger`, or instead of Logger::Null() one that prints warnings and
// errors to stderr through a LogQueue. That one raises no SIGPIPE, and prints
// nothing if descriptor 2 was closed at startup or is close-on-exec: it may
// then be one of the program's own files.
Logger* OrStderr(Logger* logger);

// Waits up to a second until the lines that were logged through OrStderr have
// been printed. An exit handler calls this too.
void FlushStderrLog();

}  // namespace strata
