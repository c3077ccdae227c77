#pragma once

#include <string>

#include "strata/status.h"

// The errors of etcd's API. Its protocol identifies them only by their text.
namespace strata {

// The error with etcd's code and message.
// REQUIRES: IsEtcdReason(reason)
Status EtcdError(Reason reason);

bool IsEtcdReason(Reason reason);

// An error that another process sent as a code and a text, with the reason that
// the text names. This is the one place that reads the text of an error.
Status ReceivedError(Code code, std::string message);

}  // namespace strata
