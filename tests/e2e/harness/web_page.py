"""Reads the text of the web page in Chromium."""


def get_element_text(chrome, selector="body"):
    return chrome.execute_script("return document.querySelector(arguments[0])?.innerText || ''", selector)


def get_page_text(chrome):
    """Returns the visible text of the page as a single line."""
    return " ".join(get_element_text(chrome).split())
