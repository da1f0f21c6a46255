"""The contents of a file whose holes take no memory."""

from __future__ import annotations

PAGE_BYTES = 4096
ZERO_PAGE = bytes(PAGE_BYTES)


class SparseBytes:
    """Supports the operations of ``bytearray`` that the durability model uses.

    Attributes:
        pages: The pages that are not all zeros, by offset. They are immutable, so copies share
            them. The last page is padded with zeros.
    """

    def __init__(self) -> None:
        self.pages: dict[int, bytes] = {}
        self._size = 0

    def __len__(self) -> int:
        return self._size

    def __setitem__(self, span: slice, data: bytes) -> None:
        """Overwrite as many bytes as ``data`` has, and grow if necessary."""
        start, end = span.start, span.start + len(data)
        self._size = max(self._size, end)
        for offset in range(start - start % PAGE_BYTES, end, PAGE_BYTES):
            page = data[max(0, offset - start) : offset + PAGE_BYTES - start]
            if len(page) < PAGE_BYTES:  # keep the bytes of the page before and after the data
                old, low = self.pages.get(offset, ZERO_PAGE), max(0, start - offset)
                page = old[:low] + page + old[low + len(page) :]
            if page == ZERO_PAGE:
                self.pages.pop(offset, None)
            else:
                self.pages[offset] = page

    def resize(self, size: int) -> None:
        """Truncate, or extend with a hole."""
        if size < self._size:
            self.pages = {offset: page for offset, page in self.pages.items() if offset < size}
            padding = -size % PAGE_BYTES
            self[size : size + padding] = bytes(padding)
        self._size = size

    def copy(self) -> SparseBytes:
        """Return an independent copy."""
        other = SparseBytes()
        other.pages, other._size = self.pages.copy(), self._size
        return other

    def __deepcopy__(self, memo: object) -> SparseBytes:
        return self.copy()
