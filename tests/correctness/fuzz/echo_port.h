#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace strata::fuzz {

// Sends `pieces` on a new connection to a real port, which serves HTTP/1,
// HTTP/2 and gRPC on a Unix socket. Then it ends its side, and returns all that
// the server sends. Fails a CHECK if the server does not close the connection.
//
// The server returns the request's body at /echo, and its messages at
// /Echo/Unary and /Echo/Stream.
std::string TalkToEchoPort(const std::vector<std::string_view>& pieces);

}  // namespace strata::fuzz
