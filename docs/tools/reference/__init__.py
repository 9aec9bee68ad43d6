"""One module per generated page. Its `page` yields the title and then each block of Markdown."""
