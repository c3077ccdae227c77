"""The ways in which editors and Windows save the same text."""

# Name -> function from text with \n line ends to the bytes of a file.
WAYS = {
    "plain": lambda text: text.encode(),
    "crlf": lambda text: text.replace("\n", "\r\n").encode(),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "bom": lambda text: text.encode("utf-8-sig"),
    "bom and crlf": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"),
    "utf-16le": lambda text: ("\ufeff" + text.replace("\n", "\r\n")).encode("utf-16-le"),
    "utf-16be": lambda text: ("\ufeff" + text).encode("utf-16-be"),
    "trailing spaces": lambda text: text.replace("\n", " \t\n").encode(),
    "no final newline": lambda text: text.removesuffix("\n").encode(),
    "empty lines at the end": lambda text: (text + "\n\n").encode(),
    "indented": lambda text: "".join("  " + line for line in text.splitlines(keepends=True)).encode(),
    "tabs": lambda text: text.replace("\n  ", "\n\t").encode(),
}


def check_all(test, text, read, expected, causes=None):
    """`read(bytes)` returns `expected` for each way, or for those in `causes` a message that has this cause."""
    for way, save in WAYS.items():
        with test.subTest(way=way):
            result = read(save(text))
            if way in (causes or {}):
                test.assertIn(causes[way], result)
            else:
                test.assertEqual(expected, result)
