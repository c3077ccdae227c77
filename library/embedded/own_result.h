#pragma once

#include "engine/requests.h"

namespace strata::embed {

// Copies the bytes that a result points to into memory of its own, and releases
// the store's. A result of the store points into the mapped database file,
// whose pages are reused after the directory is closed and opened again.
void OwnBytes(RangeResult* result);
void OwnBytes(PutResult* result);
void OwnBytes(DeleteRangeResult* result);
void OwnBytes(TxnResult* result);

}  // namespace strata::embed
